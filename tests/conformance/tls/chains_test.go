package tls

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	mathrand "math/rand"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

// link is a certificate before it is signed. A chain has a leaf, an intermediate CA and a root, in this order.
type link struct {
	x509.Certificate
	key crypto.Signer
}

type chain struct {
	links   []*link
	trusted int  // the link that the server trusts; -1: none
	twin    bool // the server also trusts an earlier CA with the same name and another key
}

type flaw struct {
	name   string
	change func(c *chain, l *link) // l: one of the links
}

var rsaKey = sync.OnceValue(func() crypto.Signer { return mustKey(rsa.GenerateKey(rand.Reader, 2048)) })

func mustKey[K crypto.Signer](key K, err error) crypto.Signer {
	if err != nil {
		panic(err)
	}
	return key
}

func ecKey() crypto.Signer { return mustKey(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func usages(all ...x509.ExtKeyUsage) func(*chain, *link) {
	return func(_ *chain, l *link) { l.ExtKeyUsage = all }
}

func flaws(host string) []flaw {
	network := func(text string) []*net.IPNet { _, n, _ := net.ParseCIDR(text); return []*net.IPNet{n} }
	extension := func(critical bool) func(*chain, *link) {
		return func(_ *chain, l *link) {
			l.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{1, 2, 3, 4}, Critical: critical, Value: []byte{5, 0}}}
		}
	}
	return []flaw{
		{"nothing", func(*chain, *link) {}},
		{"RSA for encipherment alone", func(_ *chain, l *link) {
			l.key, l.KeyUsage = rsaKey(), x509.KeyUsageKeyEncipherment|x509.KeyUsageDataEncipherment
		}},
		{"no key usage", func(_ *chain, l *link) { l.KeyUsage = 0 }},
		{"the name of the root", func(c *chain, l *link) { l.Subject = c.links[2].Subject }},
		{"the name of the intermediate CA", func(c *chain, l *link) { l.Subject = c.links[1].Subject }},
		{"a twin of the trusted CA", func(c *chain, _ *link) { c.twin = true }},
		{"only the twin", func(c *chain, _ *link) { c.twin, c.trusted = true, -1 }},
		{"trusted itself", func(c *chain, l *link) { c.trusted = slices.Index(c.links, l) }},
		{"another key identifier", func(_ *chain, l *link) { l.AuthorityKeyId = []byte{1, 2, 3} }},
		{"expired", func(_ *chain, l *link) { l.NotAfter = time.Now().Add(-time.Minute) }},
		{"from the future", func(_ *chain, l *link) { l.NotBefore = time.Now().Add(time.Hour) }},
		{"no basic constraints", func(_ *chain, l *link) { l.BasicConstraintsValid, l.IsCA, l.MaxPathLenZero = false, false, false }},
		{"no CA", func(_ *chain, l *link) { l.IsCA, l.MaxPathLenZero = false, false }},
		{"a CA without CAs below", func(_ *chain, l *link) { l.BasicConstraintsValid, l.IsCA, l.MaxPathLenZero = true, true, true }},
		{"for servers", usages(x509.ExtKeyUsageServerAuth)},
		{"for clients", usages(x509.ExtKeyUsageClientAuth)},
		{"for any use", usages(x509.ExtKeyUsageAny)},
		{"for code", usages(x509.ExtKeyUsageCodeSigning)},
		{"an unknown extension", extension(false)},
		{"an unknown critical extension", extension(true)},
		{"permits the address", func(_ *chain, l *link) { l.PermittedIPRanges = network(host + "/32") }},
		{"permits other addresses", func(_ *chain, l *link) { l.PermittedIPRanges = network("10.0.0.0/8") }},
		{"excludes the name", func(_ *chain, l *link) { l.ExcludedDNSDomains = []string{"etcd"} }},
		{"another address", func(_ *chain, l *link) { l.IPAddresses = []net.IP{net.ParseIP("10.9.9.9")} }},
		{"a wildcard", func(_ *chain, l *link) { l.DNSNames = []string{"*.etcd"} }},
		{"a partial wildcard", func(_ *chain, l *link) { l.DNSNames = []string{"me*.etcd"} }},
		{"capitals", func(_ *chain, l *link) { l.DNSNames = []string{"MEMBER.etcd"} }},
		{"Ed25519", func(_ *chain, l *link) { _, l.key, _ = ed25519.GenerateKey(rand.Reader) }},
		{"requires a policy", func(_ *chain, l *link) {
			l.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 36}, Critical: true, Value: []byte{0x30, 3, 0x80, 1, 0}}}
		}},
	}
}

func newChain(host string, number int) *chain {
	c := &chain{trusted: 2}
	for _, name := range []string{"leaf", "intermediate", "root"} {
		c.links = append(c.links, &link{key: ecKey(), Certificate: x509.Certificate{SerialNumber: big.NewInt(int64(number + 1)),
			Subject: pkix.Name{CommonName: fmt.Sprint(name, number)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
			BasicConstraintsValid: true, IsCA: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature}})
	}
	leaf := c.links[0]
	leaf.IsCA, leaf.KeyUsage, leaf.DNSNames, leaf.IPAddresses = false, x509.KeyUsageDigitalSignature, []string{"member.etcd"}, []net.IP{net.ParseIP(host)}
	return c
}

// sign returns what the owner of the leaf presents, and the PEM of what the server trusts.
func (c *chain) sign(t *testing.T) (*tls.Certificate, []byte) {
	var signed [][]byte
	for i, l := range c.links {
		parent := c.links[min(i+1, 2)]
		signed = append(signed, must(x509.CreateCertificate(rand.Reader, &l.Certificate, &parent.Certificate, l.key.Public(), parent.key))(t))
	}
	var trusted []byte
	trust := func(der []byte) {
		trusted = append(trusted, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	if key, twin := ecKey(), &c.links[2].Certificate; c.twin {
		trust(must(x509.CreateCertificate(rand.Reader, twin, twin, key.Public(), key))(t))
	}
	if c.trusted >= 0 {
		trust(signed[c.trusted])
	}
	return &tls.Certificate{Certificate: signed[:2], PrivateKey: c.links[0].key}, trusted
}

// chains returns each flaw in each link, then random pairs, and a file with all trusted certificates.
func chains(t *testing.T, host string) ([]offer, string) {
	seed, _ := strconv.ParseInt(os.Getenv("CONFORMANCE_SEED"), 10, 64)
	random, all := mathrand.New(mathrand.NewSource(seed)), flaws(host)
	var result []offer
	var trusted []byte
	for number := range 3*len(all) + scaled(60, 300) {
		picks := []int{number}
		if number >= 3*len(all) {
			picks = []int{random.Intn(3 * len(all)), random.Intn(3 * len(all))}
		}
		c, name := newChain(host, number), fmt.Sprintf("chain %d (--seed %d)", number, seed)
		for _, pick := range picks {
			all[pick/3].change(c, c.links[pick%3])
			name += fmt.Sprintf(", link %d: %s", pick%3, all[pick/3].name)
		}
		certificate, authorities := c.sign(t)
		result, trusted = append(result, offer{name: name, certificate: certificate}), append(trusted, authorities...)
	}
	path := filepath.Join(t.TempDir(), "trusted.crt")
	if err := os.WriteFile(path, trusted, 0o600); err != nil {
		t.Fatal(err)
	}
	return result, path
}

func compareChains(t *testing.T, etcd, tested outcomes) {
	for _, line := range differences(etcd, tested) {
		t.Error(line)
	}
	if refused := strings.Count(etcd.String(), "refused\n"); refused < 20 || len(etcd)-refused < 20 {
		t.Errorf("etcd refuses %d of %d chains", refused, len(etcd))
	}
}

func TestClientsWithGeneratedChainsAreTreatedAsByEtcd(t *testing.T) {
	host := server.LoopbackHost()
	columns, trusted := chains(t, host)
	own := must(server.Authority().IssueFor(rsaKey(), "rsa-server", func(c *x509.Certificate) { c.IPAddresses = []net.IP{net.ParseIP(host)} }))(t)
	row := configuration{flags: []string{"--cert-file=" + own.CertFile, "--key-file=" + own.KeyFile, "--trusted-ca-file=" + trusted,
		"--client-cert-allowed-hostname=member.etcd"}}
	for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
		columns = append(columns, offer{name: suite.Name, certificate: columns[0].certificate, change: func(c *tls.Config) {
			c.MaxVersion, c.CipherSuites, c.NextProtos = tls.VersionTLS12, []uint16{suite.ID}, []string{"http/1.1"}
		}})
	}
	var results []outcomes
	for name, program := range []string{server.Tool(t, "etcd"), server.Binary()} {
		endpoint := startListeners(t, program, fmt.Sprint("server", name), host, row)["client"]
		result := tryAll(map[string]string{"client": endpoint}, columns)
		config := columns[0].make()
		config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			names := slices.CompactFunc(slices.SortedFunc(slices.Values(request.AcceptableCAs), slices.Compare), slices.Equal)
			result["the names of CAs"] = fmt.Sprint(len(names))
			return columns[0].certificate, nil
		}
		if connection, _, err := connect(endpoint, config); err == nil {
			connection.Close()
		}
		results = append(results, result)
	}
	compareChains(t, results[0], results[1])
}

// dialledChains lets a member dial a listener for each chain. It returns which handshakes the member completes.
func dialledChains(t *testing.T, program, host, trusted string, columns []offer) outcomes {
	own := must(server.ServerCertificate("member", host))(t)
	ports := must(server.FreePorts(host, 1))(t)
	url := fmt.Sprintf("https://%s:%d", host, ports[0])
	members, verdicts := []string{"own=" + url}, make(chan [2]string, len(columns))
	for number, column := range columns {
		listener := must(tls.Listen("tcp", host+":0", &tls.Config{Certificates: []tls.Certificate{*column.certificate}}))(t)
		defer listener.Close()
		members = append(members, fmt.Sprintf("m%d=https://%s", number, listener.Addr()))
		go func() { verdicts <- [2]string{column.name, firstVerdict(listener)} }()
	}
	process := must(server.Launch(filepath.Join(server.Artefacts(t.Name()), filepath.Base(program)+".log"), nil, program, "--name=own",
		"--data-dir="+t.TempDir(), "--listen-peer-urls="+url, "--initial-advertise-peer-urls="+url, "--initial-cluster="+strings.Join(members, ","),
		"--listen-client-urls=http://"+host+":0", "--advertise-client-urls=http://"+host+":1", "--log-level=error",
		"--peer-cert-file="+own.CertFile, "--peer-key-file="+own.KeyFile, "--peer-trusted-ca-file="+trusted))(t)
	defer process.Kill()
	result := outcomes{}
	for range columns {
		select {
		case verdict := <-verdicts:
			result[verdict[0]] = verdict[1]
			counters.Add("chains dialled", 1)
		case <-time.After(server.CallPatience):
			t.Fatalf("%s has dialled %d of %d members\n%s", program, len(result), len(columns), process.Tail())
		}
	}
	return result
}

// firstVerdict ignores connections that end without one, as after a timeout of the member.
func firstVerdict(listener net.Listener) string {
	defer listener.Close()
	for {
		connection, err := listener.Accept()
		if err != nil {
			return err.Error()
		}
		err = connection.(*tls.Conn).Handshake()
		connection.Close()
		if err == nil {
			return "accepted"
		}
		if strings.Contains(err.Error(), "remote error") || strings.Contains(err.Error(), "bad record MAC") {
			return "refused"
		}
	}
}

func TestMembersWithGeneratedChainsAreTreatedAsByEtcd(t *testing.T) {
	host := server.LoopbackHost()
	columns, trusted := chains(t, host)
	etcd, tested := outcomes{}, outcomes{}
	for part := range slices.Chunk(columns, 14) { // a cluster has at most 15 members
		maps.Copy(etcd, dialledChains(t, server.Tool(t, "etcd"), host, trusted, part))
		maps.Copy(tested, dialledChains(t, server.Binary(), host, trusted, part))
	}
	compareChains(t, etcd, tested)
}
