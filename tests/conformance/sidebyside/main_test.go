// Package sidebyside sends the same requests to the server under test and to the real etcd, and compares the answers.
package sidebyside

import (
	"os"
	"testing"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

func TestMain(m *testing.M) {
	required := []string{"grpc calls", "hashes compared", "hashes compared after a restart",
		"hashes compared at the compacted revision", "hashes compared during a purge", "planted differences found",
		"streams compared", "stream messages", "streams compacted under way", "json answers compared", "json errors compared"}
	if !server.ThroughSpare() { // only a member logs slow requests
		required = append(required, "slow lines compared")
	}
	code := counters.Main(m, required...)
	server.EndShared()
	os.Exit(code)
}

// pair is the server under test and the real etcd.
type pair struct {
	tested, etcd *server.Server
}

func startPair(t *testing.T, flags ...string) pair {
	t.Helper()
	return pair{server.Start(t, flags...), server.StartEtcd(t, flags...)}
}

func must[T any](value T, err error) func(t testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}
