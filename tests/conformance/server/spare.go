package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// throughSpare means that the clients of each Server reach a spare, which forwards their calls to a single member.
var throughSpare = os.Getenv("CONFORMANCE_SPARE") != ""

// ThroughSpare reports whether NotThroughSpare skips tests in this run.
func ThroughSpare() bool { return throughSpare }

// NotThroughSpare skips a test that needs the member itself, or a cluster with etcd's flags.
func NotThroughSpare(t testing.TB, why string) {
	t.Helper()
	if throughSpare {
		t.Skip("not through a spare: " + why)
	}
}

// IsSpare reports whether the server's clients reach a spare.
func (s *Server) IsSpare() bool { return s.behind != nil }

// MemberMetrics is Metrics, or that of the member behind a spare.
func (s *Server) MemberMetrics() string { return cmp.Or(s.behindMetrics, s.Metrics) }

const advertisePeers = "--initial-advertise-peer-urls="

// SameIdentity returns flags that give two servers the same IDs, so that their headers are equal.
func SameIdentity(t testing.TB) []string {
	t.Helper()
	url := "http://127.0.0.1:2380"
	if throughSpare { // which has to reach the member there
		host := LoopbackHost()
		ports, err := FreePorts(host, 1)
		if err != nil {
			t.Fatal(err)
		}
		url = fmt.Sprintf("https://%s:%d", host, ports[0])
	}
	return []string{advertisePeers + url, "--initial-cluster=conformance=" + url}
}

// spawnBehindSpare starts the member, and then the spare as the server's process. Both get the test's flags.
func (s *Server) spawnBehindSpare() error {
	isNew := s.behind == nil
	if isNew {
		host := LoopbackHost()
		ports, err := FreePorts(host, 4)
		if err != nil {
			return err
		}
		s.Peer = fmt.Sprintf("https://%s:%d", host, ports[1])
		for _, flag := range s.flags {
			if url, found := strings.CutPrefix(flag, advertisePeers); found {
				s.Peer = url
			}
		}
		s.behindMetrics = fmt.Sprintf("http://%s:%d", host, ports[2])
		s.behindFlags = []string{fmt.Sprintf("--listen-client-urls=http://%s:%d", host, ports[0]),
			"--listen-peer-urls=" + s.Peer, "--listen-metrics-urls=" + s.behindMetrics}
		s.spareFlags = []string{fmt.Sprintf("--listen-peer-urls=https://%s:%d", host, ports[3])}
	}
	advertised := "--advertise-client-urls=" + s.advertised()
	data := "--data-dir=" + filepath.Join(s.DataDir, "data")
	var err error
	s.behind, err = Launch(filepath.Join(Artefacts(s.name), "member.log"), nil, s.program,
		slices.Concat([]string{"--self-healing", "--name=" + s.member, data, advertised, "--log-level=warn"}, s.behindFlags, s.flags)...)
	if err != nil {
		return err
	}
	control := func(words ...string) []byte {
		output, failure := exec.Command(s.program, append(words, data)...).CombinedOutput()
		if failure != nil && err == nil {
			err = fmt.Errorf("regent %v: %w: %s\n%s", words, failure, output, s.behind.Tail())
		}
		return output
	}
	control("status", "--wait=synced")
	if isNew {
		control("set", "healing=on")
		control("set", "voters=1")
		control("set", "standbys=0")
		var token struct{ Join string }
		if failure := json.Unmarshal(control("token", "--json"), &token); err == nil {
			err = failure
		}
		s.spareFlags = append(s.spareFlags, "--join="+token.Join)
	}
	if err != nil {
		return err
	}
	forSpare := slices.DeleteFunc(slices.Concat(s.tls, s.flags), func(flag string) bool {
		return strings.HasPrefix(flag, "--peer-") || strings.HasPrefix(flag, "--initial-")
	})
	s.process, err = Launch(filepath.Join(Artefacts(s.name), "server.log"), nil, s.program,
		slices.Concat([]string{"--name=spare", "--data-dir=" + filepath.Join(s.DataDir, "spare"), "--listen-client-urls=" + s.Endpoint, advertised,
			"--listen-metrics-urls=" + s.Metrics, "--log-level=warn"}, s.spareFlags, forSpare)...)
	if err != nil || !isNew {
		return err
	}
	if err = s.awaitReady(); err == nil {
		control("status", "spare", "--wait=synced")
		control("set", "healing=off") // as with etcd's flags, alarms then stay
	}
	return err
}
