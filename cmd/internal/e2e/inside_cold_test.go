//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"quorate.dev/quorate/regions"
)

// The DNS server starts in a new pod while another cluster's API server is unreachable. It serves that cluster's last known records from
// its Secret.
func TestNameServerBeginsInANewPod(t *testing.T) {
	t.Parallel()
	in := newInsider(t, "cold", 12)
	in.slice("usw1", "cold-0", "10.244.0.7")
	in.slice("use1", "cold-1", "10.245.0.7")
	w := in.wireTo("use1")
	in.keep(map[string]renewalNote{})
	in.run()
	in.answers("cold-1.use1", "NOERROR [10.245.0.7]")
	in.end()

	w.cut()
	in.run() // no saved state is mounted, as in a pod that started before any existed
	in.answers("cold-0.usw1", "NOERROR [10.244.0.7]")
	in.answers("cold-1.use1", "SERVFAIL []")
	in.answers("cold-1.use1", "NOERROR [10.245.0.7]") // by now it has read the state that another pod saved
	in.end()                                          // must not erase the saved state

	in.mount()
	in.run()
	in.answers("cold-1.use1", "NOERROR [10.245.0.7]")
	in.readyAfter("200 ok")
	in.slice("use1", "cold-1", "10.245.0.8")
	w.heal()
	in.answers("cold-1.use1", "NOERROR [10.245.0.8]")
}

// end sends SIGTERM, as the kubelet does, and waits for the process to exit.
func (in *insider) end() {
	in.t.Helper()
	if err := in.process.Signal(syscall.SIGTERM); err != nil {
		in.t.Fatal(err)
	}
	in.process.Wait()
}

// mount copies the saved records from the Secret to its mount path, as the kubelet does.
func (in *insider) mount() {
	in.t.Helper()
	known := in.credentialsOf("usw1", in.name).Data[regions.CredentialsState]
	if len(known) == 0 {
		in.t.Fatalf("the Secret holds no cached state:\n%s", in.process.Output())
	}
	if err := os.WriteFile(filepath.Join(in.credentials, regions.CredentialsState), known, 0o600); err != nil {
		in.t.Fatal(err)
	}
}
