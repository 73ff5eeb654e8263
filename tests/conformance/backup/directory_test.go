package backup

import (
	"fmt"
	"hash/crc32"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"regent/tests/conformance/server"
)

// While a process restores into a directory, another one must not delete what it has built so far.
func refuseSecondRestore(t *testing.T, restored *node, source string) {
	t.Helper()
	staging := filepath.Join(restored.folder, "restoring")
	if err := os.MkdirAll(filepath.Join(staging, "member"), 0o700); err != nil {
		t.Fatal(err)
	}
	lock, err := os.Create(filepath.Join(staging, "member", "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	output, err := exec.Command(server.Binary(), append([]string{"restore", source}, restored.membership()...)...).CombinedOutput()
	if err == nil || !strings.Contains(string(output), "held by another process") {
		t.Fatalf("a second restore at the same time: %v, %s", err, output)
	}
	if _, err := os.Stat(lock.Name()); err != nil {
		t.Fatalf("the second restore has deleted the data of the first: %v", err)
	}
}

// refuse runs a command that must fail with this text.
func refuse(t *testing.T, text string, arguments ...string) {
	t.Helper()
	output, err := exec.Command(server.Binary(), arguments...).CombinedOutput()
	if err == nil || !strings.Contains(string(output), text) {
		t.Fatalf("regent %v: %v, %s", arguments, err, output)
	}
}

func lastBackup(t *testing.T, folder string) string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(folder, "*", "backup-*"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no backup in %s: %v", folder, err)
	}
	return paths[len(paths)-1]
}

// The checksums of a backup fit the damaged file, because it was damaged before.
func TestABackupOfADamagedStoreIsNotRestored(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("tests regent backup")
	}
	t.Parallel()
	old, restored := newNode(t), newNode(t)
	random := rand.New(rand.NewSource(1))
	old.start(t, server.Binary())
	for key := range 1000 {
		value := make([]byte, 300)
		random.Read(value)
		if _, err := old.client.Put(server.Context(t), fmt.Sprint(key), string(value)); err != nil {
			t.Fatal(err)
		}
	}
	// Writes the table files, without deleted rows. RocksDB might compact those away at the next start, and find the damage itself.
	if _, err := old.client.Defragment(server.Context(t), old.client.Endpoints()[0]); err != nil {
		t.Fatal(err)
	}
	old.stop(t)
	tables, err := filepath.Glob(filepath.Join(old.folder, "member", "*", "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("no table files: %v", err)
	}
	for _, path := range tables {
		table, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if len(table) < 100_000 {
			continue
		}
		table[len(table)/2] ^= 1
		if err := os.WriteFile(path, table, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	backups := t.TempDir()
	old.start(t, server.Binary(), "--backup-dir="+backups)
	succeed(t, server.Binary(), "backup", "--data-dir="+old.folder)
	old.stop(t)
	refuse(t, "the store was damaged before", append([]string{"restore", backups}, restored.membership()...)...)
}

// A member backs up twice into a directory. Both backups are restored: the newest one by the name of the directory, the other
// by its own.
func TestBackupsInADirectoryAreRestored(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("tests regent backup")
	}
	t.Parallel()
	random := rand.New(rand.NewSource(1))
	var leases []clientv3.LeaseID
	old, restored := newNode(t), newNode(t)
	backups := t.TempDir()
	old.start(t, server.Binary(), "--backup-dir="+backups)
	backUp := func() (path string, saved []string) {
		for range 40 {
			change(t, old.client, random, &leases)
		}
		lines := strings.Fields(succeed(t, server.Binary(), "backup", "--data-dir="+old.folder))
		return lines[len(lines)-1], state(t, old.client)
	}
	first, before := backUp()
	_, after := backUp()
	old.stop(t)
	if listed := succeed(t, server.Binary(), "restore", "--list", backups); strings.Count(listed, "revision") != 2 || !strings.Contains(listed, first) {
		t.Errorf("the list of backups:\n%s", listed)
	}
	refuseSecondRestore(t, restored, backups)
	refuse(t, "regent restore "+lastBackup(t, backups), "restore", backups, "--name=n", "--data-dir="+restored.folder,
		"--initial-advertise-peer-urls="+restored.url(1), "--initial-cluster=n="+restored.url(1)+",m=http://127.0.0.9:2380")
	for source, saved := range map[string][]string{first: before, backups: after} {
		// An earlier restore was interrupted, and left these behind.
		log := filepath.Join(t.TempDir(), "log")
		checked := func(place string) string {
			line := place + "\n"
			return line + fmt.Sprintf("checksum %08x\n", crc32.Checksum([]byte(line), crc32.MakeTable(crc32.Castagnoli)))
		}
		staging := filepath.Join(restored.folder, "restoring")
		for path, content := range map[string]string{filepath.Join(staging, "member", "lock"): "", filepath.Join(staging, "wal-dir"): checked(log),
			filepath.Join(log, "restoring"): checked(staging),
			filepath.Join(log, "lock"):      "", filepath.Join(log, "0000000000000001.log"): "half of"} {
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		marker := filepath.Join(log, "restoring")
		if err := os.Rename(marker, marker+".away"); err != nil {
			t.Fatal(err)
		}
		refuse(t, "exists", append([]string{"restore", source, "--wal-dir=" + log}, restored.membership()...)...) // the log of another server
		if err := os.Rename(marker+".away", marker); err != nil {
			t.Fatal(err)
		}
		succeed(t, server.Binary(), append([]string{"restore", source, "--keep-revisions", "--wal-dir=" + log}, restored.membership()...)...)
		restored.start(t, server.Binary(), "--wal-dir="+log)
		compare(t, "restored from "+filepath.Base(source), saved, state(t, restored.client))
		restored.stop(t)
		if err := os.RemoveAll(restored.folder); err != nil {
			t.Fatal(err)
		}
	}
}
