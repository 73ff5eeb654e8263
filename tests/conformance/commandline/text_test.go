package commandline

import (
	"strings"
	"testing"

	"regent/tests/conformance/server"
)

func TestNoCommandPrintsControlCharactersOfItsArguments(t *testing.T) {
	if !isRegent() {
		t.Skip("etcd has no such commands")
	}
	for _, words := range []string{
		"@", "--@", "--max-txn-ops=@", "--config-file=@", "help @", "completion @", "init --@", "join --@", "status --@",
		"status --data-dir=@", "drain --data-dir=@", "inspect @", "restore --@", "restore --list @", "restore @ --data-dir=d",
	} {
		arguments := strings.Split(strings.ReplaceAll(words, "@", "odd\x1b[2J\r\u009b\u202e"), " ")
		text := run(t, server.Binary(), commandLine{arguments: arguments}).text
		if !strings.Contains(text, "odd") || strings.ContainsAny(text, "\x1b\r\u009b\u202e") {
			t.Errorf("regent %s prints %q", words, text)
		}
	}
}
