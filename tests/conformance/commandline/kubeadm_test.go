package commandline

import (
	"strings"
	"testing"

	"regent/tests/conformance/server"
)

func TestKubeadmTakesOnlyEndpoints(t *testing.T) {
	if !isRegent() {
		t.Skip("etcd has no such command")
	}
	for endpoint, isValid := range map[string]bool{
		"kubernetes.example": true, "kubernetes.example:6443": true, "10.0.0.1:65535": true, "[fd00::1]:6443": true,
		":6443": false, "x:": false, "x:0": false, "x:65536": false, "HOST:PORT": false, "fd00::1:6443": false, "https://x:6443": false,
	} {
		text := run(t, server.Binary(), commandLine{arguments: []string{"kubeadm", endpoint}}).text
		if strings.Contains(text, "as HOST:PORT") == isValid {
			t.Errorf("regent kubeadm %s prints %q", endpoint, text)
		}
	}
}
