package differential

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

const (
	seedsPerRun      = 2
	rounds           = 28 // per seed
	requestsPerRound = 360
	streamsPerRound  = 20
	// The minimum numbers of comparisons in a complete run.
	requestsMin = 20000
	streamsMin  = 1000
)

// pair is the server under test and the real etcd, with connections to both.
type pair struct {
	servers     [2]*server.Server
	connections [2]*grpc.ClientConn
}

func startPair(t testing.TB, flags ...string) *pair {
	t.Helper()
	flags = append(server.SameIdentity(t), flags...)
	p := &pair{servers: [2]*server.Server{tested: server.Start(t, flags...), etcd: server.StartEtcd(t, flags...)}}
	for side, s := range p.servers {
		connection, err := dial(s.Endpoint)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { connection.Close() })
		p.connections[side] = connection
	}
	awaitStorageVersion(t, p.connections[etcd])
	return p
}

// A new etcd shows the storage version 3.5.0 until its monitor has updated it, which may take several seconds.
func awaitStorageVersion(t testing.TB, connection *grpc.ClientConn) {
	t.Helper()
	for end := time.Now().Add(callPatience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		status := send(connection, call("Maintenance/Status", &pb.StatusRequest{}))
		if status.err == nil && status.messages[0].(*pb.StatusResponse).StorageVersion == "3.7.0" {
			return
		}
	}
	t.Fatal("etcd does not reach its storage version")
}

// restart stops both servers, by SIGKILL or in order, and starts them again.
func (p *pair) restart(t testing.TB, crash bool) {
	t.Helper()
	for side, s := range p.servers {
		if crash {
			s.Kill()
			counters.Add("crashes", 1)
		} else if s.Stop() {
			counters.Add("stops", 1)
		} else {
			t.Errorf("%s does not stop", sideNames[side])
		}
	}
	for _, s := range p.servers {
		s.Restart(t)
	}
}

// firstSeed returns the first seed of this run. CONFORMANCE_SEED selects the seed of a replay.
func firstSeed(t testing.TB) uint64 {
	text := os.Getenv("CONFORMANCE_SEED")
	if text == "" {
		return 1
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("CONFORMANCE_SEED: %v", err)
	}
	return seed
}

// onlySome reports whether the command line selects tests, as in a replay. Then the totals are not checked.
func onlySome() bool { return flag.Lookup("test.run").Value.String() != "" }

var allCoverage = newFieldCoverage()

func TestTheSameRequestsGetTheSameAnswers(t *testing.T) {
	first, seeds := firstSeed(t), uint64(seedsPerRun)
	if os.Getenv("CONFORMANCE_TIER") == "full" {
		seeds *= 10
	}
	t.Run("all", func(t *testing.T) {
		for seed := first; seed < first+seeds; seed++ {
			t.Run(fmt.Sprintf("seed_%d", seed), func(t *testing.T) {
				t.Parallel()
				runSeed(t, seed)
			})
		}
	})
	if t.Failed() || onlySome() {
		return
	}
	if requests, streams := counters.Value("requests compared"), counters.Value("watch streams"); requests < requestsMin || streams < streamsMin {
		t.Errorf("only %d requests and %d watch streams were compared; %d and %d are wanted", requests, streams, requestsMin, streamsMin)
	}
	if missing := allCoverage.missing(); len(missing) > 0 {
		t.Errorf("values that no request has had: %v", missing)
	}
	counters.Add("values of fields covered", allCoverage.covered())
}

// run is the dialogue of one seed with its watch streams.
type run struct {
	*dialogue
	t         *testing.T
	seed      uint64
	pair      *pair
	generator *generator
	streams   []*streamPair
	named     int
	recorded  []recordedStream // for the canaries
}

type recordedStream struct {
	all       []*watch
	exact     bool
	responses []*pb.WatchResponse
}

func runSeed(t *testing.T, seed uint64) {
	p := startPair(t, "--max-request-bytes=65536", "--watch-progress-notify-interval=200ms")
	r := &run{dialogue: newDialogue(p.connections, allCoverage), t: t, seed: seed, pair: p, generator: newGenerator(seed)}
	for round := range rounds {
		if err := r.round(round); err != nil {
			t.Fatalf("seed %d, round %d, %v\nreplay: tests/run conformance --seed %d --only '^TestTheSameRequestsGetTheSameAnswers$/^all$/^seed_%d$'",
				seed, round, err, seed, seed)
		}
	}
	for _, extreme := range extremes() {
		if _, err := r.ask(extreme); err != nil {
			t.Fatal(err)
		}
		counters.Add("extreme values asked", 1)
	}
	plantAnswers(t, r.samples)
	plantStreams(t, r.recorded)
}

// round opens streams, sends requests, waits until all streams are complete, compares them and the contents of the
// stores, and sometimes restarts the servers.
func (r *run) round(number int) error {
	for i := range streamsPerRound {
		// Some streams are exact: after each request, the test waits for their events, which is slow.
		if err := r.openStream(i == 0 && number%2 == 0); err != nil {
			return err
		}
	}
	for range requestsPerRound {
		if err := r.step(); err != nil {
			return err
		}
	}
	if number%4 == 1 {
		if err := r.deleteBigValues(); err != nil {
			return err
		}
	}
	if number%4 == 3 {
		if err := r.restartAndResume(number%8 == 3); err != nil {
			return err
		}
	}
	if err := r.finishStreams(); err != nil {
		return err
	}
	return r.compareStores()
}

// step sends one request and sometimes uses a stream.
func (r *run) step() error {
	g := r.generator
	g.revision, g.compacted = r.dialogue.revision, max(r.dialogue.compacted, 1)
	if g.chance(5) {
		if err := r.touchStream(); err != nil {
			return err
		}
	}
	request := g.next()
	if request.method == "KV/Compact" {
		// Before a compaction, all watches must have caught up: otherwise it depends on timing whether they lose
		// events.
		if err := r.barrier(func(*streamPair) bool { return true }); err != nil {
			return err
		}
		for _, s := range r.streams {
			if err := s.settle(r.connections[tested], r.revision, r.dialogue.compacted); err != nil {
				return err
			}
		}
	}
	if _, err := r.ask(request); err != nil {
		return err
	}
	return r.barrier(func(s *streamPair) bool { return s.exact })
}

func (r *run) barrier(which func(*streamPair) bool) error {
	for _, s := range r.streams {
		if which(s) {
			if err := s.barrier(r.revision); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareStores compares all keys, and the hashes at several revisions.
func (r *run) compareStores() error {
	everything := &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}
	requests := []request{call("KV/Range", everything), call("KV/RangeStream", everything), call("Lease/LeaseLeases", &pb.LeaseLeasesRequest{})}
	for _, revision := range []int64{0, r.revision, r.revision + 1, r.compacted - 1, r.compacted, r.compacted + 1, (r.compacted + r.revision) / 2} {
		requests = append(requests, call("Maintenance/HashKV", &pb.HashKVRequest{Revision: max(revision, 0)}),
			call("KV/Range", &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: max(revision, 0)}))
	}
	for id := range int64(11) {
		requests = append(requests, call("Lease/LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: id, Keys: true}))
	}
	for _, request := range requests {
		if _, err := r.ask(request); err != nil {
			return err
		}
	}
	counters.Add("whole stores compared", 1)
	return nil
}
