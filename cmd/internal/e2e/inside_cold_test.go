//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"quorate.dev/quorate/regions"
)

// TestNameServerBeginsInANewPod while another cluster's API server is away: it has nothing but what a new pod has, its Secret as it
// stands, and answers that cluster's names as they were last known.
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
	in.run() // in a pod that was mounted nothing, as before there was any
	in.answers("cold-0.usw1", "NOERROR [10.244.0.7]")
	in.answers("cold-1.use1", "SERVFAIL []")
	in.answers("cold-1.use1", "NOERROR [10.245.0.7]") // it has read by then what another pod left
	in.end()                                          // which takes nothing away

	in.mount()
	in.run()
	in.answers("cold-1.use1", "NOERROR [10.245.0.7]")
	in.readyAfter("200 ok")
	in.slice("use1", "cold-1", "10.245.0.8")
	w.heal()
	in.answers("cold-1.use1", "NOERROR [10.245.0.8]")
}

// end ends the name server as a kubelet does.
func (in *insider) end() {
	in.t.Helper()
	if err := in.process.Signal(syscall.SIGTERM); err != nil {
		in.t.Fatal(err)
	}
	in.process.Wait()
}

// mount brings what the name server knew from the Secret to where a new pod finds it, as a kubelet does.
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
