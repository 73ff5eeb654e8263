package tls

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"slices"
	"sync"
	"testing"
	"time"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

const (
	writers    = 16
	shareOfMax = 0.5 // of etcd's p99
)

// startWithRSA starts a server with a certificate like kubeadm's, whose signatures cost far more than those of ECDSA.
func startWithRSA(t *testing.T, program, name string, key *rsa.PrivateKey) *server.Server {
	t.Helper()
	s := server.StartProgramSecurely(t, program, t.Name()+"/"+name)
	names := func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = s.Certificate.TLS.Leaf.DNSNames, s.Certificate.TLS.Leaf.IPAddresses
	}
	certificate := must(server.Authority().IssueFor(key, "rsa", names))(t)
	if err := certificate.Write(s.Certificate.CertFile, s.Certificate.KeyFile); err != nil {
		t.Fatal(err)
	}
	return s
}

// putsDuringBurst lets many clients connect at once. Returns the 99th percentile of the puts that other clients make on
// connections from before, until all new clients are served.
func putsDuringBurst(t *testing.T, s *server.Server, clients int) time.Duration {
	t.Helper()
	done := make(chan struct{})
	var mutex sync.Mutex
	var times []time.Duration
	var writing, connecting sync.WaitGroup
	for range writers {
		client := s.Client(t)
		must(client.Put(server.Context(t), "key", "value"))(t)
		writing.Go(func() {
			for {
				select {
				case <-done:
					return
				case <-time.After(5 * time.Millisecond):
					began := time.Now()
					_, err := client.Put(t.Context(), "key", "value")
					mutex.Lock()
					times = append(times, time.Since(began))
					mutex.Unlock()
					if err != nil {
						t.Error(err)
					}
				}
			}
		})
	}
	for range clients {
		connecting.Go(func() {
			connection, _, err := connect(s.Endpoint, trusting())
			if err != nil {
				t.Error(err)
				return
			}
			connection.Close()
		})
	}
	connecting.Wait()
	close(done)
	writing.Wait()
	counters.Add("clients at once", clients)
	if len(times) < writers {
		t.Fatalf("only %d puts during the burst", len(times))
	}
	slices.Sort(times)
	return times[len(times)*99/100]
}

func TestPutsAreFastWhileManyClientsConnect(t *testing.T) {
	key := must(rsa.GenerateKey(rand.Reader, 2048))(t)
	etcd := startWithRSA(t, server.Tool(t, "etcd"), "etcd", key)
	tested := startWithRSA(t, server.Binary(), "tested", key)
	var ratios []float64
	for range scaled(1, 9) {
		theirs, ours := putsDuringBurst(t, etcd, scaled(100, 500)), putsDuringBurst(t, tested, scaled(100, 500))
		ratios = append(ratios, ours.Seconds()/theirs.Seconds())
		t.Logf("p99 of the puts: %v, on etcd %v", ours, theirs)
	}
	slices.Sort(ratios)
	if median := ratios[len(ratios)/2]; server.TimeLimitsEnforced() && server.IsRegent() && median > shareOfMax {
		t.Errorf("the p99 is %.2f of etcd's, more than %.2f", median, shareOfMax)
	}
}
