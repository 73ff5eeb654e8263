package client

import (
	"context"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/codes"

	"regent/tests/conformance/server"
)

const (
	lockMethod     = "/v3lockpb.Lock/Lock"
	campaignMethod = "/v3electionpb.Election/Campaign"
)

// contend starts a call behind the key NAME/holder, and returns when the call has put its own key.
func contend(ctx context.Context, t *testing.T, s *server.Server, method, name string, lease clientv3.LeaseID) (<-chan error, clientv3.WatchChan) {
	t.Helper()
	c, connection := s.Client(t), s.Connection(t)
	changes := c.Watch(server.Context(t), name+"/", clientv3.WithPrefix(), clientv3.WithRev(put(t, c, name+"/holder", "")+1))
	ended := make(chan error, 1)
	go func() {
		_, err := invoke(ctx, connection, method, message{{1, name}, {2, int64(lease)}})
		ended <- err
	}()
	equal(t, "events", len((<-changes).Events), 1)
	return ended, changes
}

func TestRK36ALeaseThatEndsDuringTheWaitGetsNoLock(t *testing.T) {
	s := server.Shared(t)
	c, ctx := s.Client(t), server.Context(t)
	texts := map[string]string{lockMethod: "mutex: session is expired"}
	if server.IsRegent() || os.Getenv("WITH_CAMPAIGN") != "" { // etcd lets such a campaign win
		texts[campaignMethod] = "election: not leader"
	}
	for method, text := range texts {
		name, lease := t.Name()+method, must(c.Grant(ctx, 600))(t).ID
		ended, _ := contend(ctx, t, s, method, name, lease)
		must(c.Revoke(ctx, lease))(t)
		must(c.Delete(ctx, name+"/holder"))(t)
		wantError(t, <-ended, codes.Unknown, text)
	}
}

func TestAContenderThatGivesUpLeavesNoKey(t *testing.T) {
	s := server.Shared(t)
	for _, method := range []string{lockMethod, campaignMethod} {
		ctx, giveUp := context.WithCancel(server.Context(t))
		_, changes := contend(ctx, t, s, method, t.Name()+method, 0)
		giveUp()
		events := (<-changes).Events
		if len(events) != 1 || events[0].Type != clientv3.EventTypeDelete {
			t.Errorf("%s: %v", method, events)
		}
	}
}

func TestTheServiceAndTheClientLibraryShareOneLock(t *testing.T) {
	cluster := server.StartCluster(t, 3)
	var inside atomic.Int32
	var group sync.WaitGroup
	for worker := range 6 {
		c := cluster.Client(t)
		session := must(concurrency.NewSession(c))(t)
		group.Go(func() {
			for range 25 {
				ctx, mutex := server.Context(t), concurrency.NewMutex(session, "shared")
				var answer []byte
				var err error
				if worker == 0 {
					err = mutex.Lock(ctx)
					answer = message{{2, mutex.Key()}}.marshal()
				} else {
					answer, err = invoke(ctx, c.ActiveConnection(), lockMethod, message{{1, "shared"}, {2, int64(session.Lease())}})
				}
				if err != nil || inside.Add(1) != 1 {
					t.Errorf("%d holders, %v", inside.Load(), err)
					return
				}
				_, err = c.Get(ctx, "shared")
				inside.Add(-1)
				if _, failure := invoke(ctx, c.ActiveConnection(), "/v3lockpb.Lock/Unlock", message{{1, bytesField(answer, 2)}}); err != nil || failure != nil {
					t.Error(err, failure)
					return
				}
			}
		})
	}
	group.Wait()
}
