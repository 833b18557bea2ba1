package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// containsPrivateKey detects PEM, and base64-encoded PEM as in a Secret.
func containsPrivateKey(text []byte) bool {
	for _, mark := range []string{
		"PRIVATE KEY-----", "LS0tLS1CRUdJTiBQUklWQVRF", "LS0tLS1CRUdJTiBFQyBQUklWQVRF", "LS0tLS1CRUdJTiBSU0EgUFJJVkFU",
	} {
		if bytes.Contains(text, []byte(mark)) {
			return true
		}
	}
	return false
}

// checkNoKeyLeaksOnCleanup checks at the end of the test that no plan, journal or report contains a private key. Requested client key
// files are exempt.
func (d *testDeployment) checkNoKeyLeaksOnCleanup() {
	d.t.Cleanup(func() {
		for _, path := range filesWithPrivateKeys(d.dir) {
			d.t.Errorf("%s has a private key", path)
		}
	})
}

func filesWithPrivateKeys(dir string) []string {
	var found []string
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error { // deleted files can be ignored
		if name := filepath.Base(path); err != nil || !entry.Type().IsRegular() ||
			strings.HasPrefix(name, "client.") && strings.HasSuffix(name, ".key") {
			return nil
		}
		// Skip the test's own kubeconfigs.
		if text, err := os.ReadFile(path); err == nil && containsPrivateKey(text) && !bytes.Contains(text, []byte("client-key-data:")) {
			found = append(found, path)
		}
		return nil
	})
	return found
}

// findLeakedPrivateKeys searches all ConfigMaps and the control plane logs after the tests have finished.
func (w *testEnvironment) findLeakedPrivateKeys(ctx context.Context) []string {
	var found []string
	for _, h := range w.started {
		for cluster, client := range h.clients {
			maps, err := client.CoreV1().ConfigMaps("").List(ctx, metav1.ListOptions{})
			if err != nil {
				found = append(found, "the ConfigMaps of "+cluster+" were not read: "+err.Error())
				continue
			}
			for _, m := range maps.Items {
				if text, err := json.Marshal(m); err != nil || containsPrivateKey(text) {
					found = append(found, cluster+"/"+m.Namespace+"/"+m.Name)
				}
			}
		}
		logs, _ := filepath.Glob(filepath.Join(filepath.Dir(h.kubeconfig), "*", "*", "logs")) // the pattern is valid
		for _, dir := range logs {
			found = append(found, filesWithPrivateKeys(dir)...)
		}
	}
	return found
}

// watchProcessArgsForKeys polls the command lines of all processes. The returned function stops it, and returns those that contained a
// private key.
func watchProcessArgsForKeys() func() []string {
	stop, out := make(chan struct{}), make(chan []string)
	go func() {
		var found []string
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			commands, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
			for _, path := range commands {
				if text, err := os.ReadFile(path); err == nil && containsPrivateKey(text) {
					found = append(found, "arguments of "+string(text[:min(len(text), 40)]))
				}
			}
			select {
			case <-stop:
				out <- found
				return
			case <-tick.C:
			}
		}
	}()
	return func() []string { close(stop); return <-out }
}

func TestPrivateKeyDetection(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"plan": "-----BEGIN EC PRIVATE KEY-----\n", "journal": `{"data": "LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0t"}`,
		"client.shop.key": "-----BEGIN PRIVATE KEY-----\n", "ca.crt": "-----BEGIN CERTIFICATE-----\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if found := filesWithPrivateKeys(dir); len(found) != 2 {
		t.Errorf("keys were found in %v", found)
	}
}
