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
func TestInClusterDNSColdStartServesLastKnownRecords(t *testing.T) {
	t.Parallel()
	in := newInClusterDNSServer(t, "cold", 12)
	in.writeEndpointSlice("usw1", "cold-0", "10.244.0.7")
	in.writeEndpointSlice("use1", "cold-1", "10.245.0.7")
	w := in.connectThroughBlackholeProxy("use1")
	in.storeCredentialsInSecret(map[string]tokenMetadata{})
	in.startServer()
	in.waitForAnswer("cold-1.use1", "NOERROR [10.245.0.7]")
	in.stopServer()

	w.startPartition()
	in.startServer() // no saved state is mounted, as in a pod that started before any existed
	in.waitForAnswer("cold-0.usw1", "NOERROR [10.244.0.7]")
	in.waitForAnswer("cold-1.use1", "SERVFAIL []")
	in.waitForAnswer("cold-1.use1", "NOERROR [10.245.0.7]") // by now it has read the state that another pod saved
	in.stopServer()                                         // must not erase the saved state

	in.mountSavedState()
	in.startServer()
	in.waitForAnswer("cold-1.use1", "NOERROR [10.245.0.7]")
	in.waitForReadyzResponse("200 ok")
	in.writeEndpointSlice("use1", "cold-1", "10.245.0.8")
	w.healPartition()
	in.waitForAnswer("cold-1.use1", "NOERROR [10.245.0.8]")
}

// stopServer sends SIGTERM, as the kubelet does, and waits for the process to exit.
func (in *inClusterDNSServer) stopServer() {
	in.t.Helper()
	if err := in.process.Signal(syscall.SIGTERM); err != nil {
		in.t.Fatal(err)
	}
	in.process.Wait()
}

// mountSavedState copies the saved records from the Secret to its mount path, as the kubelet does.
func (in *inClusterDNSServer) mountSavedState() {
	in.t.Helper()
	state := in.credentialsSecretOf("usw1", in.name).Data[regions.CredentialsStateKey]
	if len(state) == 0 {
		in.t.Fatalf("the Secret holds no cached state:\n%s", in.process.Output())
	}
	if err := os.WriteFile(filepath.Join(in.credentialsDir, regions.CredentialsStateKey), state, 0o600); err != nil {
		in.t.Fatal(err)
	}
}
