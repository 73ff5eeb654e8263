package badinput

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"regent/tests/conformance/counters"
	"regent/tests/conformance/server"
)

// contents maps the path of each file below the directory to the hash of its contents.
func contents(t *testing.T, folder string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			found[path] = "a folder"
			return err
		}
		if !entry.Type().IsRegular() {
			found[path] = entry.Type().String()
			return nil
		}
		text, err := os.ReadFile(path)
		found[path] = fmt.Sprintf("%x", sha256.Sum256(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func changes(before, after map[string]string) (changed []string) {
	for path, hash := range before {
		if after[path] != hash {
			changed = append(changed, "changed or gone: "+path)
		}
	}
	for path := range after {
		if before[path] == "" {
			changed = append(changed, "new: "+path)
		}
	}
	return changed
}

// serve starts the program in this place and leaves it running.
func (p *place) serve(t *testing.T, program string) *server.Process {
	t.Helper()
	process := p.launch(t, program, p.arguments()...)
	p.await(t, process)
	return process
}

func (p *place) endpoint() string { return fmt.Sprintf("http://%s:%d", p.host, p.ports[0]) }

func (p *place) put(t *testing.T, value string) {
	t.Helper()
	client, err := server.NewClient(p.endpoint())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Put(server.Context(t), "whose", value); err != nil {
		t.Fatal(err)
	}
}

func (p *place) wantKept(t *testing.T, value string) {
	t.Helper()
	client, err := server.NewClient(p.endpoint())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	got, err := client.Get(server.Context(t), "whose")
	if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != value {
		t.Errorf("the acknowledged write is gone: %v %v", got, err)
	}
}

// refusal starts the program, which must refuse to run here, and returns its output.
func (p *place) refusal(t *testing.T, program string) string {
	t.Helper()
	process := p.launch(t, program, p.arguments()...)
	select {
	case <-process.Exited():
	case <-time.After(endsWithin):
		t.Fatalf("%s serves, or does not end\n%s", program, process.Tail())
	}
	text, _ := os.ReadFile(process.Log)
	if process.ExitCode() <= 0 {
		t.Errorf("%s ends with %d\n%s", program, process.ExitCode(), text)
	}
	return string(text)
}

const note = "this-data-belongs-to-regent-start-regent-not-etcd"

// exchanged is a way to start etcd on the data of Regent. Only the etcd program checks for a "proxy" directory;
// programs that embed etcd do not.
type exchanged struct {
	name  string
	etcd  func(t *testing.T, p *place) *place
	names string // the file with the explanation for the operator, which etcd's error must name
}

var embeds = func(t *testing.T, p *place) *place {
	t.Helper()
	if err := os.Remove(p.data("proxy")); err != nil {
		t.Fatal(err)
	}
	return p
}

var exchanges = []exchanged{
	{"the program", func(_ *testing.T, p *place) *place { return p }, note},
	{"a program that embeds it", embeds, "member/snap/db"},
	{"another WAL directory", func(t *testing.T, p *place) *place {
		etcd := *embeds(t, p)
		etcd.flags = []string{"--wal-dir=" + t.TempDir()}
		return &etcd
	}, "member/snap/db"},
	{"only the WAL directory", func(t *testing.T, p *place) *place {
		etcd := *p
		etcd.folder = t.TempDir()
		return &etcd
	}, note + ".wal"},
}

func TestEtcdDoesNotStartOnRegentsDataAndHarmsNothing(t *testing.T) {
	if !server.IsRegent() {
		return
	}
	for _, way := range exchanges {
		t.Run(way.name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			p.flags = []string{"--wal-dir=" + filepath.Join(p.folder, "log")}
			process := p.serve(t, server.Binary())
			p.put(t, "Regent")
			process.Kill()
			etcd := way.etcd(t, p)
			before := contents(t, p.folder)
			if text := etcd.refusal(t, server.Tool(t, "etcd")); !strings.Contains(text, way.names) {
				t.Errorf("etcd does not name %s\n%s", way.names, text)
			}
			if changed := changes(before, contents(t, p.folder)); len(changed) > 0 {
				t.Errorf("etcd has changed Regent's data: %v", changed)
			}
			p.serve(t, server.Binary())
			p.wantKept(t, "Regent")
			counters.Add("data kept from the other server", 1)
		})
	}
}

// Regent adds the guard to data of an earlier version, which lacks it, when it starts. Without the guard, etcd deletes
// the log; this also shows that the test above can fail.
func TestDataWithoutTheGuardIsLostToEtcdAndGetsItAtTheNextStart(t *testing.T) {
	if !server.IsRegent() {
		return
	}
	p := newPlace(t)
	p.use(t, server.Binary())
	unguard := func() {
		for _, name := range []string{"proxy", note, "member/snap/db", "member/wal/" + note + ".wal"} {
			if err := os.RemoveAll(p.data(name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	guarded := contents(t, p.data())
	unguard()
	if missing := changes(guarded, contents(t, p.data())); len(missing) != 4 {
		t.Errorf("the guard is %v", missing)
	}
	p.use(t, server.Binary())
	for _, name := range []string{"proxy", note, "member/snap/db", "member/wal/" + note + ".wal"} {
		if _, err := os.Stat(p.data(name)); err != nil {
			t.Error(err)
		}
	}
	unguard()
	p.use(t, server.Tool(t, "etcd"))
	if logs, _ := filepath.Glob(p.data("member/wal/0*.[^w]*")); len(logs) > 0 { // all segments but etcd's *.wal
		t.Error("etcd leaves Regent's log alone, and the guard is not needed any more")
	}
	if text := p.refusal(t, server.Binary()); !strings.Contains(text, "an etcd server has been started in it") {
		t.Errorf("Regent does not say what has happened\n%s", text)
	}
}

func TestRegentRefusesEtcdsDataWithAnotherWalDirectoryAndHarmsNothing(t *testing.T) {
	if !server.IsRegent() {
		return
	}
	p := newPlace(t)
	p.flags = append(p.flags, "--wal-dir="+filepath.Join(p.folder, "log"))
	process := p.serve(t, server.Tool(t, "etcd"))
	p.put(t, "etcd")
	process.Kill()
	before := contents(t, p.folder)
	if text := p.refusal(t, server.Binary()); !strings.Contains(text, "cannot take over the data of an etcd server") {
		t.Errorf("the refusal is\n%s", text)
	}
	if changed := changes(before, contents(t, p.folder)); len(changed) > 0 {
		t.Errorf("Regent has changed etcd's data: %v", changed)
	}
	p.serve(t, server.Tool(t, "etcd"))
	p.wantKept(t, "etcd")
	counters.Add("data kept from the other server", 1)
}

// The last writes of an etcd that was killed may be only in its log. Regent takes over all of them or refuses the directory.
func TestNoWriteOfAKilledEtcdIsLost(t *testing.T) {
	if !server.IsRegent() {
		return
	}
	p := newPlace(t)
	process := p.serve(t, server.Tool(t, "etcd"))
	p.put(t, "etcd")
	process.Kill()
	before := contents(t, p.folder)
	regent := p.launch(t, server.Binary(), p.arguments()...)
	if !p.comesUp(regent) {
		text, _ := os.ReadFile(regent.Log)
		if !strings.Contains(string(text), "stop it with SIGTERM") {
			t.Errorf("the refusal is\n%s", text)
		}
		if changed := changes(before, contents(t, p.folder)); len(changed) > 0 {
			t.Errorf("Regent has changed etcd's data: %v", changed)
		}
		p.use(t, server.Tool(t, "etcd"))
		p.serve(t, server.Binary())
	}
	p.wantKept(t, "etcd")
	counters.Add("data kept from the other server", 1)
}

// Like etcd, a second process waits for the first. A pod that replaces another one must not fail because the old one is
// still shutting down.
func TestASecondProcessWaitsForTheDataDirectory(t *testing.T) {
	p := newPlace(t)
	first := p.serve(t, server.Binary())
	p.put(t, "first")
	second := *p
	var err error
	if second.ports, err = server.FreePorts(p.host, 2); err != nil {
		t.Fatal(err)
	}
	waiting := func(count int) *server.Process {
		process := second.launch(t, server.Binary(), second.arguments()...)
		if !server.IsRegent() {
			time.Sleep(time.Second) // etcd logs nothing for the first ten seconds
			return process
		}
		says := fmt.Sprintf("member/lock is held by another process (process id %d)", first.ID())
		for end := time.Now().Add(endsWithin); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			if text, _ := os.ReadFile(process.Log); strings.Count(string(text), says) >= count {
				return process
			}
		}
		t.Fatalf("the second process does not say %q\n%s", says, process.Tail())
		return nil
	}
	stopped := waiting(1)
	if !stopped.Terminate(endsWithin) || stopped.Signal() != syscall.SIGTERM {
		t.Errorf("SIGTERM does not end the one that waits\n%s", stopped.Tail())
	}
	process := waiting(2)
	first.Kill()
	second.await(t, process)
	second.wantKept(t, "first")
}
