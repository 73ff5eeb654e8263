package differential

import (
	"context"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// recorder records the responses of one server on one Watch stream in their order.
type recorder struct {
	stream pb.Watch_WatchClient
	cancel context.CancelFunc

	mutex     sync.Mutex
	responses []*pb.WatchResponse
	changed   chan struct{} // closed at the next change
	ended     bool
	err       error
}

func openRecorder(connection *grpc.ClientConn) (*recorder, error) {
	ctx, cancel := context.WithCancel(context.Background())
	stream, err := pb.NewWatchClient(connection).Watch(ctx)
	if err != nil {
		cancel()
		return nil, err
	}
	r := &recorder{stream: stream, cancel: cancel, changed: make(chan struct{})}
	go r.receive()
	return r, nil
}

func (r *recorder) receive() {
	for {
		response, err := r.stream.Recv()
		r.mutex.Lock()
		if err == nil {
			r.responses = append(r.responses, response)
		} else {
			r.ended, r.err = true, err
		}
		close(r.changed)
		r.changed = make(chan struct{})
		r.mutex.Unlock()
		if err != nil {
			return
		}
	}
}

// mark returns the position after the responses received so far.
func (r *recorder) mark() int {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return len(r.responses)
}

// await waits for a matching response after the mark. It returns nil at the timeout or when the stream has ended.
func (r *recorder) await(mark int, patience time.Duration, wanted func(*pb.WatchResponse) bool) *pb.WatchResponse {
	deadline := time.After(patience)
	for {
		r.mutex.Lock()
		for ; mark < len(r.responses); mark++ {
			if wanted(r.responses[mark]) {
				defer r.mutex.Unlock()
				return r.responses[mark]
			}
		}
		changed, ended := r.changed, r.ended
		r.mutex.Unlock()
		if ended {
			return nil
		}
		select {
		case <-changed:
		case <-deadline:
			return nil
		}
	}
}

// awaitProgress asks for progress until all events up to the revision have been sent. It returns false at the timeout.
func (r *recorder) awaitProgress(revision int64) bool {
	mark := r.mark()
	for end := time.Now().Add(watchPatience); time.Now().Before(end) && r.send(progressRequest()) == nil; {
		if r.await(mark, progressPause, isProgressOfAll(revision)) != nil {
			return true
		}
	}
	return false
}

// awaitEnd waits for the end of the stream.
func (r *recorder) awaitEnd() error {
	deadline := time.After(callPatience)
	for {
		r.mutex.Lock()
		changed, ended, err := r.changed, r.ended, r.err
		r.mutex.Unlock()
		if ended {
			return err
		}
		select {
		case <-changed:
		case <-deadline:
			return fmt.Errorf("the stream does not end")
		}
	}
}

func (r *recorder) recorded() []*pb.WatchResponse {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return append([]*pb.WatchResponse(nil), r.responses...)
}

// forget removes the first matching response from the record.
func (r *recorder) forget(wanted func(*pb.WatchResponse) bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for i, response := range r.responses {
		if wanted(response) {
			r.responses = append(r.responses[:i:i], r.responses[i+1:]...)
			return
		}
	}
}

func (r *recorder) send(request *pb.WatchRequest) error { return r.stream.Send(request) }

func createRequest(request *pb.WatchCreateRequest) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}
}

func cancelRequest(id int64) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}}
}

func progressRequest() *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}
}

func isCreated(r *pb.WatchResponse) bool { return r.Created }

func isCanceled(id int64) func(*pb.WatchResponse) bool {
	return func(r *pb.WatchResponse) bool { return r.Canceled && !r.Created && r.WatchId == id }
}

func isProgress(r *pb.WatchResponse) bool { return len(r.Events) == 0 && !r.Created && !r.Canceled }

// isProgressOfAll matches the response to a progress request: on the whole stream, all events up to the revision have
// been sent.
func isProgressOfAll(revision int64) func(*pb.WatchResponse) bool {
	return func(r *pb.WatchResponse) bool {
		return isProgress(r) && r.WatchId == -1 && r.Header.GetRevision() >= revision
	}
}
