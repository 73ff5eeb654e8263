package inspect

import (
	"os"
	"path/filepath"
	"testing"

	"regent/tests/conformance/server"
)

func TestDataThatWasKeptAsideIsShown(t *testing.T) {
	s := server.Start(t)
	if _, err := s.Client(t).Put(server.Context(t), "color", "blue"); err != nil {
		t.Fatal(err)
	}
	if !s.Stop() {
		t.Fatal("the server does not stop")
	}
	data := filepath.Join(s.DataDir, "data")
	before := map[string]string{"log": inspect(t, "log", data).out, "store": inspect(t, "store", data).out}
	aside := filepath.Join(data, "member-8e9e05c52164694d")
	if err := os.Rename(filepath.Join(data, "member"), aside); err != nil {
		t.Fatal(err)
	}
	for subject, want := range before {
		if got := inspect(t, subject, aside); got.code != 0 || got.out == "" || got.out != want {
			t.Errorf("%s: exit code %d: %s\n%s", subject, got.code, got.errors, got.out)
		}
	}
}
