package badinput

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/server"
)

// smallServer has the least memory, and 20 MB in the keys "k...".
func smallServer(t *testing.T, flags ...string) *clientv3.Client {
	if !server.IsRegent() {
		t.Skip("etcd has no setting for its memory")
	}
	c := server.Start(t, append(flags, "--memory-bytes=134217728")...).Client(t)
	for i := range storedKeys {
		if _, err := c.Put(server.Context(t), fmt.Sprint("k", i), strings.Repeat("x", 100_000)); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func TestMemoryOfARevisionThatDoesNotFit(t *testing.T) {
	c := smallServer(t)
	const deleted = 2 + storedKeys
	watch := func(from int64, options ...clientv3.OpOption) clientv3.WatchChan {
		return c.Watch(server.Context(t), "k", append(options, clientv3.WithPrefix(), clientv3.WithRev(from))...)
	}
	live := watch(deleted, clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	<-live
	if _, err := c.Delete(server.Context(t), "k", clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Put(server.Context(t), "k", "again"); err != nil {
		t.Fatal(err)
	}

	for name, w := range map[string]struct {
		answers      clientv3.WatchChan
		eventsBefore int
	}{"live": {live, 0}, "behind": {watch(deleted-3, clientv3.WithPrevKV()), 3}} {
		events, last := 0, clientv3.WatchResponse{}
		for last = range w.answers {
			events += len(last.Events)
		}
		if events != w.eventsBefore || last.Err() != rpctypes.ErrCompacted || last.CompactRevision != deleted+1 {
			t.Errorf("%s: after %d events: %v at %d", name, events, last.Err(), last.CompactRevision)
		}
	}
	if answer := <-watch(deleted); len(answer.Events) < storedKeys {
		t.Errorf("without previous values: %d events, %v", len(answer.Events), answer.Err())
	}
	for name, answers := range map[string]clientv3.WatchChan{
		"without deletes": watch(deleted, clientv3.WithPrevKV(), clientv3.WithFilterDelete()),
		"resumed":         watch(deleted+1, clientv3.WithPrevKV()),
	} {
		if answer := <-answers; len(answer.Events) != 1 || string(answer.Events[0].Kv.Value) != "again" {
			t.Errorf("%s: %d events, %v", name, len(answer.Events), answer.Err())
		}
	}
}

func TestMemoryForResponsesShrinksUnlessItIsSet(t *testing.T) {
	readSorted := func(t *testing.T, flags ...string) error {
		_, err := smallServer(t, flags...).Get(server.Context(t), "k", clientv3.WithPrefix(),
			clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))
		return err
	}
	t.Run("by default", func(t *testing.T) {
		if err := readSorted(t); !strings.Contains(fmt.Sprint(err), "too large for --response-memory-bytes") {
			t.Error(err)
		}
	})
	t.Run("set to its full size", func(t *testing.T) {
		if err := readSorted(t, "--response-memory-bytes=134217728"); err != nil {
			t.Error(err)
		}
	})
}
