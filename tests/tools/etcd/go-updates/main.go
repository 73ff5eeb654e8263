// Updates keys as kube-apiserver does, with etcd's Go client, and prints one JSON object like bench_loader's.
// It uses only requests that kine supports. Each client has its own keys, which it creates before the measurement.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	endpoint    = flag.String("endpoint", "127.0.0.1:2379", "separated by commas")
	serverPids  = flag.String("server-pid", "", "processes whose CPU time is reported, separated by commas")
	clients     = flag.Int("clients", 64, "each waits for its response")
	connections = flag.Int("connections", 8, "shared by the clients")
	keys        = flag.Int("keys", 1024, "of all clients")
	valueBytes  = flag.Int("value-bytes", 2048, "")
	rate        = flag.Float64("rate", 0, "updates a second of each client; 0: as many as possible")
	seconds     = flag.Float64("seconds", 10, "")
	warmup      = flag.Float64("warmup", 1, "seconds")
	seed        = flag.Int64("seed", 1, "")
)

type writer struct {
	kv        clientv3.KV
	prefix    string
	revisions []int64
	random    *rand.Rand
	latencies []time.Duration
}

// Half of a value is the same in all values and half is unique, as with bench_loader.
func (w *writer) value() string {
	text := make([]byte, 0, *valueBytes+80)
	for len(text) < *valueBytes {
		text = append(text, `","labels":{"pod-template-hash":"`...)
		text = strconv.AppendUint(strconv.AppendUint(text, w.random.Uint64(), 16), w.random.Uint64(), 16)
	}
	return string(text[:*valueBytes])
}

func (w *writer) write(number int) {
	key := w.prefix + strconv.Itoa(number)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	txn := w.kv.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", w.revisions[number])).
		Then(clientv3.OpPut(key, w.value()))
	if w.revisions[number] != 0 {
		txn = txn.Else(clientv3.OpGet(key))
	}
	response, err := txn.Commit()
	if err != nil {
		log.Fatalf("%s: %v", key, err)
	}
	if !response.Succeeded {
		log.Fatalf("%s is not at revision %d", key, w.revisions[number])
	}
	w.revisions[number] = response.Header.Revision
}

func (w *writer) update(begin, end time.Time) {
	for now := time.Now(); now.Before(end); now = time.Now() {
		w.write(w.random.Intn(len(w.revisions)))
		if now.After(begin) {
			w.latencies = append(w.latencies, time.Since(now))
		}
		if *rate > 0 {
			time.Sleep(duration(1 / *rate) - time.Since(now))
		}
	}
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

func serverCPUSeconds() (sum float64) {
	for _, pid := range strings.FieldsFunc(*serverPids, func(r rune) bool { return r == ',' }) {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		if err != nil {
			log.Fatal(err)
		}
		fields := strings.Fields(string(stat[strings.LastIndex(string(stat), ")")+1:]))
		for _, field := range fields[11:13] { // utime and stime
			ticks, _ := strconv.ParseFloat(field, 64)
			sum += ticks / 100
		}
	}
	return sum
}

func startAll(writers []*writer, work func(*writer)) *sync.WaitGroup {
	var group sync.WaitGroup
	for _, w := range writers {
		group.Go(func() { work(w) })
	}
	return &group
}

func connect() (writers []*writer) {
	var shared []clientv3.KV
	for range min(*connections, *clients) {
		client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoint, ",")})
		if err != nil {
			log.Fatal(err)
		}
		shared = append(shared, client)
	}
	for i := range *clients {
		writers = append(writers, &writer{
			kv: shared[i%len(shared)], prefix: fmt.Sprintf("/registry/updates/%d/%d-", *seed, i),
			revisions: make([]int64, max(1, *keys / *clients)), random: rand.New(rand.NewSource(*seed<<20 + int64(i)))})
	}
	return writers
}

func main() {
	flag.Parse()
	writers := connect()
	startAll(writers, func(w *writer) {
		for number := range w.revisions {
			w.write(number)
		}
	}).Wait()

	begin := time.Now().Add(duration(*warmup))
	updates := startAll(writers, func(w *writer) { w.update(begin, begin.Add(duration(*seconds))) })
	time.Sleep(time.Until(begin))
	cpu := serverCPUSeconds()
	updates.Wait()
	cpu = serverCPUSeconds() - cpu
	elapsed := time.Since(begin).Seconds()

	var latencies []time.Duration
	for _, w := range writers {
		latencies = append(latencies, w.latencies...)
	}
	if len(latencies) == 0 {
		log.Fatal("no update was measured")
	}
	slices.Sort(latencies)
	count := float64(len(latencies))
	percentile := func(share float64) int64 { return latencies[int(share*count)].Microseconds() }
	err := json.NewEncoder(os.Stdout).Encode(map[string]any{
		"operations": count, "operations_per_second": count / elapsed, "server_cpu_us_per_operation": cpu / count * 1e6,
		"latency_us": map[string]int64{"p50": percentile(0.5), "p99": percentile(0.99)}, "errors": 0})
	if err != nil {
		log.Fatal(err)
	}
}
