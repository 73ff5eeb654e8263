package badinput

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"regent/tests/conformance/server"
)

const (
	memoryCap  = 512 << 20
	storedKeys = 200 // of 100 kB
)

// capped starts a server with 20 MB of data. Like a cgroup, it kills the server when its memory exceeds the cap.
func capped(t *testing.T) (*server.Server, *clientv3.Client) {
	if !server.IsRegent() {
		t.Skip("etcd has no budget for responses")
	}
	s := server.Start(t)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		peak := 0.0
		for last := false; !last && peak <= memoryCap; time.Sleep(10 * time.Millisecond) {
			last = t.Context().Err() != nil
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Process().ID()))
			peak = max(peak, 1024*numberAfter("VmHWM:", status))
		}
		t.Logf("peak memory: %.0f MiB", peak/(1<<20))
		if peak > memoryCap || peak <= 0 {
			t.Errorf("the server is not within the cap of %d MiB", memoryCap>>20)
			s.Kill()
		}
	})
	t.Cleanup(watcher.Wait)
	c := s.Client(t)
	value := make([]byte, 100_000)
	for i := range storedKeys {
		_, _ = rand.Read(value)
		if _, err := c.Put(server.Context(t), fmt.Sprint("k", i), string(value)); err != nil {
			t.Fatal(err)
		}
	}
	return s, c
}

// numberAfter returns -1 if no line begins with the name.
func numberAfter(name string, text []byte) float64 {
	found := regexp.MustCompile(`(?m)^` + name + `\s+(\S+)`).FindSubmatch(text)
	if found == nil {
		return -1
	}
	number, _ := strconv.ParseFloat(string(found[1]), 64)
	return number
}

func awaitResponseMemory(t *testing.T, s *server.Server, what string, holds func(bytes float64) bool) {
	t.Helper()
	for end := time.Now().Add(memoryPatience); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		answer, err := http.Get(s.Endpoint + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		page, _ := io.ReadAll(answer.Body)
		answer.Body.Close()
		if holds(numberAfter("regent_response_memory_bytes", page)) {
			return
		}
	}
	t.Fatal("the memory for responses is never " + what)
}

// servesEverything checks that a client that reads gets a write, a whole list and the whole history.
func servesEverything(t *testing.T, s *server.Server, c *clientv3.Client) {
	t.Helper()
	serves(t, s)
	if list, err := c.Get(server.Context(t), "k", clientv3.WithPrefix()); err != nil || len(list.Kvs) != storedKeys {
		t.Fatalf("another client gets no whole list: %v", err)
	}
	next := int64(2)
	for answer := range c.Watch(server.Context(t), "k", clientv3.WithPrefix(), clientv3.WithRev(next)) {
		for _, event := range answer.Events {
			if event.Kv.ModRevision != next {
				t.Fatalf("another client gets revision %d instead of %d", event.Kv.ModRevision, next)
			}
			if next++; next == 2+storedKeys {
				return
			}
		}
	}
	t.Fatalf("another client's watch ends before revision %d", next)
}

func TestMemoryOfUnreadResponses(t *testing.T) {
	whole := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
	sorted := &pb.RangeRequest{Key: whole.Key, RangeEnd: whole.RangeEnd, SortOrder: pb.RangeRequest_DESCEND}
	write := &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("a")}}},
		{Request: &pb.RequestOp_RequestRange{RequestRange: whole}}}}
	watch := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: whole.Key, RangeEnd: whole.RangeEnd, StartRevision: 1}}}
	for _, flood := range []struct {
		name, method       string
		request            proto.Message // nil: JSON
		connections, calls int
	}{
		{"ranges on one connection", "KV/Range", whole, 1, 300},
		{"ranges on many connections", "KV/Range", whole, 200, 1},
		{"sorted ranges", "KV/Range", sorted, 2, 20},
		{"writes that read", "KV/Txn", write, 40, 1},
		{"range streams", "KV/RangeStream", whole, 2, 300},
		{"watches", "Watch/Watch", watch, 2, 300},
		{"JSON", "", nil, 12, 1},
	} {
		t.Run(flood.name, func(t *testing.T) {
			s, c := capped(t)
			t.Run("others are served", func(t *testing.T) {
				for range flood.connections {
					if flood.request == nil {
						body := `{"key":"aw==","range_end":"bA=="}`
						fmt.Fprintf(connect(t, s), "POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
						continue
					}
					p := dial(t, s)
					message, _ := proto.Marshal(flood.request)
					for i := range uint32(flood.calls) {
						p.headers(2*i+1, callTo("/etcdserverpb."+flood.method), false)
						_ = p.framer.WriteData(2*i+1, true, framed(0, message))
					}
				}
				awaitResponseMemory(t, s, "used", func(bytes float64) bool { return bytes > 16<<20 })
				servesEverything(t, s, c)
			})
			awaitResponseMemory(t, s, "returned", func(bytes float64) bool { return bytes == 0 })
		})
	}
}

func TestMemoryOfATransaction(t *testing.T) {
	_, c := capped(t)
	ranges := make([]clientv3.Op, 128)
	for i := range ranges {
		ranges[i] = clientv3.OpGet("k", clientv3.WithPrefix())
	}
	if answer, err := c.Txn(server.Context(t)).Then(ranges[:3]...).Commit(); err != nil || len(answer.Responses) != 3 {
		t.Errorf("three ranges: %v", err)
	}
	if _, err := c.Txn(server.Context(t)).Then(ranges...).Commit(); !strings.Contains(fmt.Sprint(err), "too large for --response-memory-bytes") {
		t.Fatalf("128 ranges: %v", err)
	}
	ranges[127] = clientv3.OpPut("a", "written")
	if _, err := c.Txn(server.Context(t)).Then(ranges...).Commit(); !strings.Contains(fmt.Sprint(err), "the request was executed") {
		t.Errorf("127 ranges and a put: %v", err)
	}
	if answer, err := c.Get(server.Context(t), "a"); err != nil || answer.Count != 1 {
		t.Errorf("the put is missing: %v", err)
	}
}
