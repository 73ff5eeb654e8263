package kubernetes

import (
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"testing"
)

// kube-apiserver falls back to Range without a word if RangeStream fails.
func streamedLists(t *testing.T, c *cluster) {
	var version struct {
		Minor int `json:"minor,string"`
	}
	if _, text, err := c.uncached.raw(t.Context(), "GET", "/version", "", nil); err != nil || json.Unmarshal(text, &version) != nil {
		t.Fatalf("the version is %q, %v", text, err)
	}
	if version.Minor < 37 {
		t.Skip("RangeStream is the default from Kubernetes 1.37 on")
	}
	response, err := http.Get(c.datastore.Any().Metrics + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	page, _ := io.ReadAll(response.Body)
	answers := regexp.MustCompile(`grpc_server_handled_total\{grpc_code="(OK|Unimplemented)",grpc_method="RangeStream".*\} [1-9].*`).FindAllSubmatch(page, -1)
	if len(answers) != 1 || string(answers[0][1]) != "OK" {
		t.Errorf("the answers to RangeStream: %q", answers)
	}
}
