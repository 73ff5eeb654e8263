package tls

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

const (
	deliveryMax = time.Second
	objects     = 40
	objectBytes = 1 << 20
)

// deliveries puts a key every 50 ms for at least a time and until `enough`. Returns the longest time from the beginning
// of a put to its event in the watch.
func deliveries(t *testing.T, watching, writing *clientv3.Client, duration time.Duration, enough func() bool) time.Duration {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	watch := watching.Watch(clientv3.WithRequireLeader(ctx), "beat", clientv3.WithCreatedNotify())
	if first := <-watch; !first.Created {
		t.Fatalf("the watch begins with %v", first)
	}
	longest := time.Duration(0)
	for began := time.Now(); time.Since(began) < duration || !enough(); time.Sleep(50 * time.Millisecond) {
		put := time.Now()
		revision := must(writing.Put(ctx, "beat", put.String()))(t).Header.Revision
		select {
		case got, open := <-watch:
			if !open || got.Err() != nil || len(got.Events) != 1 || got.Events[0].Kv.ModRevision != revision {
				t.Fatalf("after the put of revision %d, the watch delivers %v", revision, got)
			}
		case <-time.After(server.CallPatience):
			t.Fatal("the event is not delivered")
		}
		longest = max(longest, time.Since(put))
		counters.Add("events beside large reads", 1)
	}
	return longest
}

func TestAWatchDeliversBesideLargeReadsOfItsConnection(t *testing.T) {
	s := server.StartSecure(t)
	client, writing := s.Client(t), s.Client(t)
	value := strings.Repeat("0123456789abcdef", objectBytes/16)
	for number := range objects {
		must(writing.Put(server.Context(t), fmt.Sprint("object/", number), value))(t)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	var bytes atomic.Int64
	for range 4 {
		readers.Go(func() {
			for ctx.Err() == nil {
				got, err := client.Get(ctx, "object/", clientv3.WithPrefix())
				if err == nil {
					bytes.Add(int64(len(got.Kvs)) * objectBytes)
				} else if ctx.Err() == nil {
					t.Error(err)
				}
			}
		})
	}
	began := time.Now()
	enough := func() bool { return bytes.Load() >= 10*objects*objectBytes }
	longest := deliveries(t, client, writing, time.Duration(scaled(4, 25))*time.Second, enough)
	cancel()
	readers.Wait()
	if longest > server.Allowed(deliveryMax) {
		t.Errorf("an event took %v, while %d bytes were read", longest, bytes.Load())
	}
	t.Logf("events within %v beside %.0f MB/s", longest, float64(bytes.Load())/1e6/time.Since(began).Seconds())
}

// TestALateEventIsFound is the canary of the test above: the watch starves for a moment on its way.
func TestALateEventIsFound(t *testing.T) {
	s := server.StartSecure(t)
	relay := startRelay(t, s.Endpoint)
	delayed := must(server.NewClient("https://" + relay.listener.Addr().String()))(t)
	defer delayed.Close()
	direct := s.Client(t).Watch(t.Context(), "beat", clientv3.WithCreatedNotify())
	if first := <-direct; !first.Created {
		t.Fatalf("the direct watch begins with %v", first)
	}
	planted := false
	enough := func() bool {
		if planted {
			return true
		}
		planted = true
		relay.paused.Lock()
		go func() {
			<-direct // the put has begun
			time.Sleep(deliveryMax)
			relay.paused.Unlock()
		}()
		return false
	}
	longest := deliveries(t, delayed, s.Client(t), 0, enough)
	if longest <= deliveryMax {
		t.Fatalf("the planted delay is not found: %v", longest)
	}
	fmt.Printf("the planted delay of a watch is found: an event took %v\n", longest)
}

// relay passes the bytes of connections on, but nothing from the server while it is paused.
type relay struct {
	listener net.Listener
	paused   sync.Mutex
}

func startRelay(t *testing.T, endpoint string) *relay {
	t.Helper()
	r := &relay{listener: must(net.Listen("tcp", "127.0.0.1:0"))(t)}
	t.Cleanup(func() { r.listener.Close() })
	go func() {
		for {
			client, err := r.listener.Accept()
			if err != nil {
				return
			}
			upstream, err := dial(endpoint)
			if err != nil {
				client.Close()
				continue
			}
			go func() { _, _ = io.Copy(upstream, client); upstream.Close() }()
			go func() { r.passOn(client, upstream); client.Close() }()
		}
	}()
	return r
}

func (r *relay) passOn(client, upstream net.Conn) {
	buffer := make([]byte, 64<<10)
	for {
		size, err := upstream.Read(buffer)
		r.paused.Lock()
		_, failed := client.Write(buffer[:size])
		r.paused.Unlock()
		if err != nil || failed != nil {
			return
		}
	}
}
