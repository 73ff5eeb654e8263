package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"regent/tests/conformance/server"
)

func writeFile(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(must(os.MkdirTemp("", "key")), "key")
	t.Cleanup(func() { os.RemoveAll(filepath.Dir(path)) })
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

var rsaKey = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })

func keyFor(method string) crypto.Signer {
	if curve, isEcdsa := map[string]elliptic.Curve{"ES256": elliptic.P256(), "ES384": elliptic.P384(), "ES512": elliptic.P521()}[method]; isEcdsa {
		return must(ecdsa.GenerateKey(curve, rand.Reader))
	}
	if method == "EdDSA" {
		return ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	}
	return rsaKey()
}

func privatePEM(key crypto.Signer) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))})
}

func publicPEM(key crypto.Signer) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: must(x509.MarshalPKIXPublicKey(key.Public()))})
}

// startBoth returns connections to the tested server and to etcd, which have the same users.
func startBoth(t *testing.T, tokens string) [2]*grpc.ClientConn {
	t.Helper()
	flags := append([]string{"--auth-token=" + tokens}, dialogueFlags...)
	var connections [2]*grpc.ClientConn
	for i, s := range []*server.Server{server.Start(t, flags...), server.StartEtcd(t, flags...)} {
		enable(t, s.Client(t))
		connections[i] = connect(t, s)
	}
	return connections
}

func TestEachServerAcceptsTheWebTokensOfTheOther(t *testing.T) {
	for _, method := range strings.Fields("HS256 HS384 HS512 RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA") {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			key := keyFor(method)
			both := startBoth(t, fmt.Sprintf("jwt,sign-method=%s,priv-key=%s,pub-key=%s", method, writeFile(t, privatePEM(key)), writeFile(t, publicPEM(key))))
			for i, issuer := range both {
				token := logIn(t, issuer, "alice")
				want(t, "the token of the other server", read(t, both[1-i], token), "")
				parts, others := strings.Split(token, "."), strings.Split(logIn(t, issuer, "root"), ".")
				want(t, "other claims", read(t, both[0], parts[0]+"."+others[1]+"."+parts[2]), invalidToken)
			}
		})
	}
}

func TestExpiredAlteredAndUnsignedWebTokensAreRefused(t *testing.T) {
	encode := base64.RawURLEncoding.EncodeToString
	text := func(method, claims string) string {
		return encode([]byte(`{"alg":"`+method+`","typ":"JWT"}`)) + "." + encode([]byte(claims))
	}
	sign := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return text + "." + encode(must(rsa.SignPKCS1v15(nil, rsaKey(), crypto.SHA256, sum[:])))
	}
	const claims = `{"username":"alice","revision":7%s}`
	good, now := fmt.Sprintf(claims, ""), time.Now().Unix()
	withPublicKey := hmac.New(sha256.New, publicPEM(rsaKey()))
	withPublicKey.Write([]byte(text("HS256", good)))
	valid := sign(text("RS256", good))
	for i, connection := range startBoth(t, "jwt,sign-method=RS256,pub-key="+writeFile(t, publicPEM(rsaKey()))) {
		want(t, "a valid token", read(t, connection, valid), "")
		want(t, "with a scheme", read(t, connection, "Bearer "+valid), "")
		want(t, "an old revision", read(t, connection, sign(text("RS256", `{"username":"alice","revision":6}`))), "etcdserver: revision of auth store is old")
		want(t, "a future revision", read(t, connection, sign(text("RS256", `{"username":"alice","revision":8}`))), "etcdserver: revision of auth store is old")
		for name, token := range map[string]string{
			"expired":                    sign(text("RS256", fmt.Sprintf(claims, fmt.Sprint(`,"exp":`, now-1)))),
			"not valid yet":              sign(text("RS256", fmt.Sprintf(claims, fmt.Sprint(`,"nbf":`, now+3600)))),
			"a text as the expiry":       sign(text("RS256", fmt.Sprintf(claims, `,"exp":"never"`))),
			"unsigned":                   text("none", good) + ".",
			"without a signature":        text("RS256", good) + ".",
			"two parts":                  text("RS256", good),
			"four parts":                 valid + "." + valid[len(valid)-8:],
			"signed with the public key": text("HS256", good) + "." + encode(withPublicKey.Sum(nil)),
			"another algorithm":          sign(text("RS512", good)),
			"cut":                        valid[:len(valid)-4],
			"no user":                    sign(text("RS256", `{"revision":7}`)),
			"no revision":                sign(text("RS256", `{"username":"alice"}`)),
			"no object":                  sign(text("RS256", `[[[`)),
			"dots":                       "..",
		} {
			want(t, fmt.Sprint("server ", i, ": ", name), read(t, connection, token), invalidToken)
		}
		_, err := pb.NewAuthClient(connection).Authenticate(server.Context(t), &pb.AuthenticateRequest{Name: "alice", Password: passwordOf("alice")})
		want(t, "a login", status.Convert(err).Message(), "auth: token signing attempted with verify-only key")
	}
}

func TestKeysThatDoNotFitPreventTheStart(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("checks Regent's texts")
	}
	private, other := writeFile(t, privatePEM(rsaKey())), writeFile(t, publicPEM(must(rsa.GenerateKey(rand.Reader, 2048))))
	for options, text := range map[string]string{
		"RS256,priv-key=" + private + ",pub-key=" + other:             "public and private keys don't match",
		"ES256,priv-key=" + private:                                   "does not suit the sign-method ES256",
		"ES256,priv-key=" + writeFile(t, privatePEM(keyFor("ES384"))): "does not suit the sign-method ES256",
		"RS256,priv-key=" + other:                                     "has no private key",
		"RS256,pub-key=" + writeFile(t, []byte("text")):               "has no public key",
		"HS256,priv-key=" + writeFile(t, nil):                         "missing key data",
		"HS256,priv-key=/dev/zero":                                    "more than 1 MiB",
		"HS256,priv-key=" + t.TempDir():                               "cannot be read",
	} {
		folder := filepath.Join(t.TempDir(), "data")
		host := "http://" + server.LoopbackHost()
		output, err := exec.CommandContext(server.Context(t), server.Binary(), "--data-dir="+folder, "--listen-peer-urls="+host+":2380",
			"--listen-client-urls="+host+":2379", "--advertise-client-urls="+host+":2379", "--auth-token=jwt,sign-method="+options).CombinedOutput()
		if _, missing := os.Stat(folder); err == nil || missing == nil || !strings.Contains(string(output), text) {
			t.Errorf("%s: %v, %s", options, err, output)
		}
	}
}
