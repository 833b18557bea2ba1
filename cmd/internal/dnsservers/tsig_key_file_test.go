package dnsservers

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Like named.conf, a key file may include files from anywhere on the machine.
func TestKeyFileIncludes(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	files := map[string]string{
		"keys/bank.key":      "key \"bank\" { algorithm hmac-sha256; secret \"c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0\"; };\n",
		"bind/absolute.conf": "include \"" + dir + "/keys/bank.key\";\n",
		"bind/above.conf":    "include \"../keys/bank.key\";\n",
		"bind/missing.conf":  "include \"" + dir + "/keys/nothing.key\";\n",
	}
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{"bind/absolute.conf", filepath.Join(dir, "bind/above.conf")} {
		if key, _, err := ReadTSIGKeyFile(file, "bank"); err != nil || key.Name != "bank." {
			t.Errorf("%s: %q, %v", file, key.Name, err)
		}
	}
	_, _, err := ReadTSIGKeyFile("bind/missing.conf", "bank")
	if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), dir+"/bind/missing.conf:1:") ||
		!strings.Contains(err.Error(), dir+"/keys/nothing.key") {
		t.Errorf("got %v", err)
	}
}

// Other files, such as the pipe of `<(command)`, may be readable only once.
func TestOnlyRegularKeyFilesAreReloadable(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "tsig.key"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	z := DeploymentDNS{TopologyFile: filepath.Join(dir, "topology.yaml")}
	if !z.canReloadKeyFiles("tsig.key", "") || !z.canReloadKeyFiles("", "") {
		t.Error("a file next to the topology cannot be re-read")
	}
	if z.canReloadKeyFiles("tsig.key", os.DevNull) {
		t.Error("a device can be read again")
	}
}
