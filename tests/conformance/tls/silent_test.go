package tls

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

const (
	silenceMin = 8 * time.Second
	silenceMax = 20 * time.Second // the server's timeout is 10 s
	serviceMax = time.Second
)

// openSilent opens a connection that says nothing, or only the beginning of a handshake.
func openSilent(t *testing.T, endpoint string, begins bool) net.Conn {
	t.Helper()
	connection := must(dial(endpoint))(t)
	t.Cleanup(func() { connection.Close() })
	if begins {
		must(io.WriteString(connection, "\x16\x03\x01\x02\x00\x01"))(t)
	}
	return connection
}

// closedAfter returns how long the server keeps the connection, at most `patience`.
func closedAfter(connection net.Conn, patience time.Duration) time.Duration {
	began := time.Now()
	_ = connection.SetReadDeadline(began.Add(patience))
	_, _ = io.Copy(io.Discard, connection)
	return time.Since(began)
}

func TestSilentHandshakesAreClosedAndDelayNobody(t *testing.T) {
	s := server.StartSecure(t)
	count := scaled(500, 5000)
	var running sync.WaitGroup
	kept := make([]time.Duration, count)
	for number := range count {
		began := time.Now() // before the server begins to measure
		connection := openSilent(t, s.Endpoint, number%2 == 1)
		running.Go(func() {
			closedAfter(connection, 2*server.Allowed(silenceMax))
			kept[number] = time.Since(began)
		})
	}
	counters.Add("silent connections", count)
	done := make(chan struct{})
	go func() { running.Wait(); close(done) }()
	slowest, served := time.Duration(0), 0
	for open := true; open; {
		select {
		case <-done:
			open = false
		case <-time.After(100 * time.Millisecond):
			began := time.Now()
			client := must(server.NewClient(s.Endpoint))(t)
			must(client.Put(server.Context(t), "key", "value"))(t)
			slowest, served = max(slowest, time.Since(began)), served+1
			client.Close()
		}
	}
	if slowest > server.Allowed(serviceMax) || served == 0 {
		t.Errorf("of %d good clients, one waited for %v", served, slowest)
	}
	for number, duration := range kept {
		if duration < silenceMin || duration > server.Allowed(silenceMax) {
			t.Fatalf("the silent connection %d was closed after %v, want 10 s", number, duration)
		}
	}
	t.Logf("%d connections closed; %d good clients, each served within %v", count, served, slowest)

	// The canary: a connection that nobody closes is kept for longer.
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	if kept := closedAfter(openSilent(t, "tcp://"+listener.Addr().String(), false), 100*time.Millisecond); kept < 100*time.Millisecond {
		t.Errorf("a connection that stays open counts as closed after %v", kept)
	}
}
