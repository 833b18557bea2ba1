package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// A running `dns sync` recovers when the key file is replaced with the primary server's current key.
func TestDNSSyncReloadsTSIGKey(t *testing.T) {
	t.Parallel()
	n := newBINDDeployment(t, sharedSandbox(t, "gate-on"), "rekeyed", 2)
	validKey, err := os.ReadFile(n.primary.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(n.dir, "tsig.key")
	writeKey := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	writeKey("key \"" + n.primary.Key.Name + "\" { algorithm hmac-sha256; secret \"b2Ygb2xkLCBhbmQgbm90IG9mIGFueSB1c2Ugbm93\"; };\n")
	n.writeTopology(func(s *topologySettings) { s.Publish = rfc2136PublishYAML(n.primary, file) })
	run := n.startDNSSync("--no-lease")
	run.WaitForOutput(t, "", "failed to sync zones on DNS server")
	writeKey(string(validKey))
	run.WaitForOutput(t, "", "zones on DNS server are in sync again")
}
