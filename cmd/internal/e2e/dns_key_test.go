package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// A running `dns sync` recovers when the key file is replaced with the primary server's current key.
func TestSyncTakesANewKey(t *testing.T) {
	t.Parallel()
	n := newNamed(t, sandbox(t, "gate-on"), "rekeyed", 2)
	right, err := os.ReadFile(n.primary.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(n.dir, "tsig.key")
	place := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	place("key \"" + n.primary.Key.Name + "\" { algorithm hmac-sha256; secret \"b2Ygb2xkLCBhbmQgbm90IG9mIGFueSB1c2Ugbm93\"; };\n")
	n.write(func(s *settings) { s.Publish = publishing(n.primary, file) })
	run := n.follow("--no-lease")
	run.WaitFor(t, "", "failed to sync zones on DNS server")
	place(string(right))
	run.WaitFor(t, "", "zones on DNS server are in sync again")
}
