package backup

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"regent/tests/conformance/server"
)

// The shell functions replace the service manager, and give the programs their names on the page.
const prelude = `set -e
regent() { ETCD_DATA_DIR="$FOLDER/regent" "$REGENT" "$@"; }
etcdctl() { "$TOOLS/etcdctl" "$@"; }
etcdutl() { "$TOOLS/etcdutl" "$@"; }
systemctl() {
  if [ "$1" != start ]; then kill "$(cat "$FOLDER/pid")"; while kill -0 "$(cat "$FOLDER/pid")" 2>/dev/null; do sleep 0.05; done; fi
  if [ "$1" = stop ]; then return; fi
  env $(cat "$FOLDER/settings") "$REGENT" --data-dir "$FOLDER/regent" --listen-client-urls "$CLIENT" --advertise-client-urls "$CLIENT" --listen-peer-urls "$PEER" \
    >>"$FOLDER/log" 2>&1 &
  echo $! >"$FOLDER/pid"
  for i in $(seq 200); do if etcdctl --endpoints="$CLIENT" endpoint health >/dev/null 2>&1; then return; fi; sleep 0.1; done
  cat "$FOLDER/log"; return 1
}
trap 'kill "$(cat "$FOLDER/pid")"; wait' EXIT # the test deletes the folder
cd "$FOLDER"
touch settings
systemctl start regent
etcdctl --endpoints="$CLIENT" put greeting hello
`

const epilogue = `
[ "$(etcdctl --endpoints="$CLIENT" get greeting --print-value-only)" = hello ]
`

// The sections of the manual whose commands run, in this order. Later ones use the files of earlier ones.
var documentedSections = []struct{ page, heading string }{
	{"operate/backup.md", "Back up now"},
	{"operate/backup.md", "Back up automatically"},
	{"operate/backup.md", "Save a snapshot file"},
	{"operate/restore.md", "Restore without systemd"},
	{"operate/restore.md", "Restore a static cluster"},
	{"migrate/README.md", "From Regent to etcd"},
}

// documentedCommands returns the shell blocks between a heading and the next heading of any level.
func documentedCommands(t *testing.T, page, heading string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(server.Repository(), "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	var commands strings.Builder
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		commands.WriteString(block[1])
	}
	if commands.Len() == 0 {
		t.Fatalf("%s has no commands below the heading %q", page, heading)
	}
	return commands.String()
}

func TestTheCommandsOfTheBackupPage(t *testing.T) {
	if !server.IsRegent() {
		t.Skip("the pages are about Regent")
	}
	t.Parallel()
	var commands strings.Builder
	for _, section := range documentedSections {
		commands.WriteString(documentedCommands(t, section.page, section.heading))
	}
	n := newNode(t)
	folder := t.TempDir()
	script := strings.NewReplacer("http://127.0.0.1:2379", n.url(0), "/var/lib", folder, "/var/backups", folder+"/backups",
		"/root/backups", folder+"/manual-backups", "/etc/default/regent", folder+"/settings").Replace(commands.String())
	command := exec.CommandContext(server.Context(t), "bash", "-c", prelude+script+epilogue)
	command.Env = append(os.Environ(), "REGENT="+server.Binary(), "TOOLS="+filepath.Dir(server.Tool(t, "etcdctl")), "FOLDER="+folder,
		"CLIENT="+n.url(0), "PEER="+n.url(1))
	if output, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
