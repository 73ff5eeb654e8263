package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

const (
	watchPath     = "/v3/watch"
	keepAlivePath = "/v3/lease/keepalive"
	watchOfA      = `{"create_request":{"key":"YQ=="}}`
)

func onlyRegent(t testing.TB, why string) {
	t.Helper()
	if !server.IsRegent() {
		t.Skip(why)
	}
}

func expectEvent(t testing.TB, s *server.Server, watch duplex, key, value string) {
	t.Helper()
	must(s.Client(t).Put(server.Context(t), key, value))(t)
	events := watch.next(t).Result.Events
	if len(events) != 1 || string(events[0].Kv.Key) != key || string(events[0].Kv.Value) != value {
		t.Errorf("got %.50q, want one event of %s", events, key)
	}
}

// enableUsers returns root's token.
func enableUsers(t testing.TB, s *server.Server) string {
	ctx, client := server.Context(t), s.Client(t)
	must(client.UserAdd(ctx, "root", "secret"))(t)
	must(client.UserGrantRole(ctx, "root", "root"))(t)
	must(client.AuthEnable(ctx))(t)
	return must(client.Authenticate(ctx, "root", "secret"))(t).Token
}

func TestDuplexWatchesAreCreatedAndCancelled(t *testing.T) {
	overEachTransport(t, nil, func(t *testing.T, s *server.Server, open opener) {
		watch := open(t, s, watchPath, "")
		equal(t, "created", watch.ask(t, watchOfA).Result.Created, true)
		expectEvent(t, s, watch, "a", strings.Repeat("v", 1<<20))
		succeed(t, watch.send(`{"cancel_request":{}} {"create_request":`))
		equal(t, "cancelled", watch.next(t).Result.Canceled, true)
		equal(t, "the second watch", watch.ask(t, `{"key":"Yg=="}}`).Result.WatchID, "1")
		if watch.halfClose != nil {
			succeed(t, watch.halfClose())
		}
		expectEvent(t, s, watch, "b", "v")
		watchers := func() float64 { return metrics(t, s.MemberMetrics())["etcd_debugging_mvcc_watcher_total"] }
		equal(t, "one watcher", eventually(func() bool { return watchers() == 1 }), true)
		counters.Add("metrics compared", 1)
		watch.leave()
		equal(t, "the watch ends with its client", eventually(func() bool { return watchers() == 0 }), true)
	})
}

func TestDuplexKeepAlivesMayExceedTheLimitOfABody(t *testing.T) {
	overEachTransport(t, nil, func(t *testing.T, s *server.Server, open opener) {
		lease := must(s.Client(t).Grant(server.Context(t), 600))(t).ID
		stream := open(t, s, "/v3beta/lease/keepalive", "")
		for _, padding := range []int{0, 0, 5_000, 2 << 20, 20_000, 2 << 20, 0} {
			renewal := fmt.Sprintf(`{"ID":"%d","unknown":"\"}%s"}`, lease, strings.Repeat("{", padding))
			equal(t, "TTL", stream.ask(t, renewal).Result.TTL, "600")
		}
		if stream.halfClose != nil {
			succeed(t, stream.halfClose())
			stream.expectEnd(t)
		}
	})
}

func TestDuplexStreamsNeedATokenWithUsers(t *testing.T) {
	var token string
	prepare := func(t *testing.T, s *server.Server) { token = enableUsers(t, s) }
	overEachTransport(t, prepare, func(t *testing.T, s *server.Server, open opener) {
		equal(t, "refused without a token", open(t, s, watchPath, "").ask(t, watchOfA).Result.Canceled, true)
		allowed := open(t, s, watchPath, token).ask(t, watchOfA).Result
		equal(t, "created with a token", allowed.Created && !allowed.Canceled, true)
		equal(t, "renewed", open(t, s, keepAlivePath, token).ask(t, `{"ID":"7"}`).Result.ID, "7")
		equal(t, "error", open(t, s, keepAlivePath, "").ask(t, `{"ID":"7"}`).Error.Message, "etcdserver: user name is empty")
	})
}

func TestDuplexStreamsDoNotHoldUpAStop(t *testing.T) {
	s := server.StartSecure(t)
	var watches []duplex
	for _, open := range []opener{openWebSocket, openHTTP1("Expect: 100-continue\r\nTransfer-Encoding: chunked"), openHTTP2} {
		watch := open(t, s, watchPath, "")
		equal(t, "created", watch.ask(t, watchOfA+"{"+strings.Repeat(" ", 30_000)).Result.Created, true)
		watches = append(watches, watch)
	}
	s.MayHaveEnded()
	equal(t, "stopped in time", s.Stop(), true)
	if process := s.Process(); process.ExitCode() != 0 && process.Signal().String() != "terminated" {
		t.Errorf("the server has failed:\n%s", process.Tail())
	}
	for _, watch := range watches {
		if text, err := watch.receive(); err == nil && !strings.HasPrefix(string(text), `{"error"`) {
			t.Errorf("got %s after the stop", text)
		}
	}
}

func TestDuplexBodiesThatEndLeaveTheConnectionUsable(t *testing.T) {
	connection := dialHTTP1(t, server.Shared(t))
	const renewal = "POST " + keepAlivePath + " HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"
	succeed(t, sendTo(connection)(renewal+renewal+"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n"))
	reader := bufio.NewReader(connection)
	for _, want := range []string{"result", "result", "etcdserver"} {
		body := must(io.ReadAll(must(http.ReadResponse(reader, nil))(t).Body))(t)
		equal(t, want+" in "+string(body), strings.Count(string(body), want), 1)
	}
}

func TestDuplexStreamsEndWithAnErrorAfterBadInput(t *testing.T) {
	onlyRegent(t, "etcd only logs the error, and has no limit")
	overEachTransport(t, nil, func(t *testing.T, s *server.Server, open opener) {
		for text, code := range map[string]int{"ping": 3, `{"a" 1}`: 3, `{"a":"` + strings.Repeat("x", 3<<20+200_000): 8} {
			watch := open(t, s, watchPath, "")
			equal(t, "created", watch.ask(t, watchOfA).Result.Created, true)
			go func() { _ = watch.send(text) }()
			equal(t, "code", watch.next(t).Error.Code, code)
			watch.expectEnd(t)
		}
	})
}

func TestDuplexBodiesWithAMalformedChunkEndTheConnection(t *testing.T) {
	onlyRegent(t, "etcd only logs the error")
	connection := dialHTTP1(t, server.Shared(t))
	succeed(t, sendTo(connection)("POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"+
		"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n"))
	got := string(must(io.ReadAll(connection))(t))
	equal(t, got, strings.HasPrefix(got, "HTTP/1.1 400") && strings.HasSuffix(got, "malformed chunked body\"}}\n"), true)
}

// sendUntilBlocked repeats send in the background until it makes no progress. Then it lets the last one finish, and returns
// their number. A slow server only makes it return earlier.
func sendUntilBlocked(t testing.TB, sendsMax int, send func() error) int {
	t.Helper()
	var failed atomic.Bool
	turns := make(chan struct{})
	defer close(turns)
	go func() {
		for range turns {
			if send() != nil {
				failed.Store(true)
			}
		}
	}()
	for sends := 0; sends < sendsMax && !failed.Load(); sends++ {
		select {
		case turns <- struct{}{}:
		case <-time.After(500 * time.Millisecond):
			return sends
		}
	}
	t.Fatalf("the server has not made the client wait (a write has failed: %v)", failed.Load())
	return 0
}

func TestDuplexClientsThatDoNotReadMustWaitAndLoseNothing(t *testing.T) {
	onlyRegent(t, "etcd's buffers take long to fill")
	const perSend = 100
	emptyWatches := strings.Repeat(`{"create_request":{"key":"Yg==","range_end":"YQ=="}}`+strings.Repeat(" ", 100), perSend)
	overEachTransport(t, nil, func(t *testing.T, s *server.Server, open opener) {
		stream := open(t, s, watchPath, "")
		sends := sendUntilBlocked(t, 10_000, func() error { return stream.send(emptyWatches) })
		equal(t, "another client", open(t, s, keepAlivePath, "").ask(t, `{"ID":"8"}`).Result.ID, "8")
		if used := metrics(t, s.Metrics)["regent_response_memory_bytes"]; used > 16<<20 {
			t.Errorf("responses take %v bytes", used)
		}
		for range sends * perSend {
			if text := must(stream.receive())(t); !strings.Contains(string(text), `"canceled":true`) {
				t.Fatalf("got %s", text)
			}
		}
	})
}
