package differential

import (
	"fmt"
	"math"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"regent/tests/conformance/counters"
)

const (
	watchPatience = callPatience
	progressPause = 25 * time.Millisecond // between two progress requests
	tested        = 0
	etcd          = 1
)

var sideNames = [2]string{"the tested server", "etcd"}

// watch is a watch of a stream pair.
type watch struct {
	id      int64
	request *pb.WatchCreateRequest
	created [2]int64 // header revisions of the responses to the creation
}

func (w *watch) String() string { return fmt.Sprintf("created at %v {%v}", w.created, w.request) }

// first returns the first revision that the watch may report.
func (w *watch) first() int64 {
	if w.request.StartRevision > 0 {
		return w.request.StartRevision
	}
	return w.created[etcd] + 1
}

// streamPair is the same Watch stream on both sides.
type streamPair struct {
	name string
	// After every request, the test waits for exact streams, so that even the header revisions must be equal. On other
	// streams, only the order of the events and the final result must be equal.
	exact bool

	sides [2]*recorder
	past  [2][]*pb.WatchResponse // responses of the streams before they were resumed
	all   []*watch               // in order of creation
	live  map[int64]*watch
	// deaf means that a compaction has cancelled a watch. From then on, etcd reports no progress on the stream
	// (difference 6).
	deaf bool
	// seen is the revision up to which both servers have sent all events.
	seen int64
}

func openPair(name string, connections [2]*grpc.ClientConn, exact bool) (*streamPair, error) {
	pair := &streamPair{name: name, exact: exact, live: map[int64]*watch{}}
	if err := pair.open(connections); err != nil {
		return nil, err
	}
	counters.Add("watch streams", 1)
	return pair, nil
}

func (p *streamPair) open(connections [2]*grpc.ClientConn) error {
	for side := range p.sides {
		recorder, err := openRecorder(connections[side])
		if err != nil {
			return err
		}
		p.sides[side] = recorder
	}
	return nil
}

func (p *streamPair) close() {
	for _, side := range p.sides {
		side.cancel()
	}
}

// both calls do for both servers in parallel.
func (p *streamPair) both(do func(side int, r *recorder) error) error {
	var errors [2]error
	var group sync.WaitGroup
	for side, r := range p.sides {
		group.Go(func() {
			if err := do(side, r); err != nil {
				errors[side] = fmt.Errorf("%s, %s: %w", p.name, sideNames[side], err)
			}
		})
	}
	group.Wait()
	if errors[tested] != nil {
		return errors[tested]
	}
	return errors[etcd]
}

// create requests a watch. If both servers refuse it, there is none.
func (p *streamPair) create(creation *pb.WatchCreateRequest, compacted int64) error {
	var answers [2]*pb.WatchResponse
	err := p.both(func(side int, r *recorder) error {
		mark := r.mark()
		if err := r.send(createRequest(creation)); err != nil {
			return err
		}
		if answers[side] = r.await(mark, watchPatience, isCreated); answers[side] == nil {
			return fmt.Errorf("no answer to %v", creation)
		}
		return nil
	})
	if err != nil {
		return err
	}
	counters.Add("watches", 1)
	if answers[etcd].Canceled {
		return nil
	}
	w := &watch{id: answers[etcd].WatchId, request: creation}
	for side := range answers {
		w.created[side] = answers[side].Header.GetRevision()
	}
	p.all = append(p.all, w)
	p.live[w.id] = w
	if creation.StartRevision > 0 && creation.StartRevision < compacted {
		p.deaf = true
		return p.awaitCancel(w.id)
	}
	return nil
}

func (p *streamPair) awaitCancel(id int64) error {
	delete(p.live, id)
	return p.both(func(_ int, r *recorder) error {
		if r.await(0, watchPatience, isCanceled(id)) == nil {
			return fmt.Errorf("watch %d is not cancelled", id)
		}
		return nil
	})
}

// cancelWatch cancels a watch, which may not exist.
func (p *streamPair) cancelWatch(id, revision int64) error {
	if err := p.barrier(revision); err != nil {
		return err
	}
	var marks [2]int
	err := p.both(func(side int, r *recorder) error {
		marks[side] = r.mark()
		return r.send(cancelRequest(id))
	})
	if _, is := p.live[id]; err != nil || !is {
		return err
	}
	delete(p.live, id)
	return p.both(func(side int, r *recorder) error {
		if r.await(marks[side], watchPatience, isCanceled(id)) == nil {
			return fmt.Errorf("watch %d is not cancelled", id)
		}
		return nil
	})
}

// blocked reports whether a watch starts in the future, or started in a past that is compacted. etcd reports no
// progress on such a stream, so nothing tells when its watches have caught up. Therefore, none of its watches starts in
// the past.
func (p *streamPair) blocked(revision int64) bool {
	if p.deaf {
		return true
	}
	for _, w := range p.live {
		if w.first() > revision && w.request.StartRevision != 0 {
			return true
		}
	}
	return false
}

// barrier waits until both servers have sent all events up to the revision. It relies on progress notifications, after
// which no earlier event may follow. If there can be none (no watch, or one that starts in the future), it does not
// wait.
func (p *streamPair) barrier(revision int64) error {
	if len(p.live) == 0 || p.blocked(revision) {
		return nil
	}
	p.seen = revision
	return p.both(func(_ int, r *recorder) error {
		if !r.awaitProgress(revision) {
			return fmt.Errorf("no progress up to revision %d; the watches: %v", revision, p.live)
		}
		counters.Add("progress awaited", 1)
		return nil
	})
}

// settle waits until both servers have sent all events on a stream that has no barrier. A compaction before that could cancel
// a watch of the server that is late, or take the previous value from its event.
func (p *streamPair) settle(connection *grpc.ClientConn, revision, compacted int64) error {
	if !p.blocked(revision) {
		return nil
	}
	for id, w := range p.live {
		if w.first() > revision {
			continue
		}
		last, err := lastEventOf(connection, w, revision, compacted)
		if err == nil && last != 0 {
			err = p.awaitEvent(id, last)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lastEventOf returns the revision of the watch's last event that is not compacted, or 0. It repeats the watch on a stream of
// its own, which does report progress.
func lastEventOf(connection *grpc.ClientConn, w *watch, revision, compacted int64) (int64, error) {
	r, err := openRecorder(connection)
	if err != nil {
		return 0, err
	}
	defer r.cancel()
	again := &pb.WatchCreateRequest{Key: w.request.Key, RangeEnd: w.request.RangeEnd, Filters: w.request.Filters,
		StartRevision: max(w.first(), compacted)}
	if err := r.send(createRequest(again)); err != nil {
		return 0, err
	}
	if !r.awaitProgress(revision) {
		return 0, fmt.Errorf("no progress up to revision %d for a copy of the watch %v", revision, w)
	}
	return lastRevision(r.recorded(), 0), nil
}

func (p *streamPair) awaitEvent(id, revision int64) error {
	return p.both(func(side int, _ *recorder) error {
		for end := time.Now().Add(watchPatience); lastRevision(p.responses(side), id) < revision; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				return fmt.Errorf("watch %d has no event of revision %d", id, revision)
			}
		}
		return nil
	})
}

// lastRevision returns the revision of the watch's last event, or 0.
func lastRevision(responses []*pb.WatchResponse, id int64) (last int64) {
	for _, response := range responses {
		if response.WatchId == id && len(response.Events) > 0 {
			last = response.Events[len(response.Events)-1].Kv.ModRevision
		}
	}
	return last
}

// nextStart returns the highest start revision of a watch that is not reached yet but can be; 0 if there is none. far
// lists the watches that start so late that no test reaches their revision.
func (p *streamPair) nextStart(revision int64) (next int64, far []int64) {
	for id, w := range p.live {
		switch first := w.first(); {
		case w.request.StartRevision == 0 || first <= revision:
		case first-revision < math.MaxInt32:
			next = max(next, first)
		default:
			far = append(far, id)
		}
	}
	return next, far
}

// resume reopens a broken stream. Every watch continues after the last event that its server has sent, as with real
// clients. The two servers may have sent different numbers of events.
func (p *streamPair) resume(connections [2]*grpc.ClientConn) error {
	for side, r := range p.sides {
		if err := r.awaitEnd(); err == nil {
			return fmt.Errorf("%s: %s has ended the stream without an error", p.name, sideNames[side])
		}
		r.cancel()
		p.past[side] = append(p.past[side], r.recorded()...)
	}
	if err := p.open(connections); err != nil {
		return err
	}
	for _, w := range p.live {
		err := p.both(func(side int, r *recorder) error {
			again := proto.Clone(w.request).(*pb.WatchCreateRequest)
			again.WatchId = w.id
			again.StartRevision = p.lastSeen(side, w) + 1
			mark := r.mark()
			if err := r.send(createRequest(again)); err != nil {
				return err
			}
			if r.await(mark, watchPatience, isCreated) == nil {
				return fmt.Errorf("no answer to %v", again)
			}
			r.forget(isCreated)
			return nil
		})
		if err != nil {
			return err
		}
		counters.Add("watches resumed", 1)
	}
	return nil
}

func (p *streamPair) lastSeen(side int, w *watch) int64 {
	return max(w.first()-1, p.seen, lastRevision(p.past[side], w.id))
}

// compare compares the complete streams and returns the responses of the server under test. Without progress notifications,
// the streams are complete when they are equal.
func (p *streamPair) compare(revision int64) (got []*pb.WatchResponse, problems []string) {
	for end := time.Now().Add(watchPatience); ; time.Sleep(progressPause) {
		got = p.responses(tested)
		problems = compareStreams(p.all, p.exact, got, p.responses(etcd))
		if len(problems) == 0 || !p.blocked(revision) || time.Now().After(end) {
			return got, problems
		}
	}
}

// responses returns all responses of a server, including those before the stream was resumed.
func (p *streamPair) responses(side int) []*pb.WatchResponse {
	return append(append([]*pb.WatchResponse(nil), p.past[side]...), p.sides[side].recorded()...)
}
