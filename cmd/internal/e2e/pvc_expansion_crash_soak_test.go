//go:build soak

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

// An expansion is killed after each write to a PVC, StatefulSet or pod, and re-run immediately while pods are still terminating. The test
// does not run in parallel, because it delays pod termination in the whole sandbox.
func TestPVCExpansionKilledAfterEachWrite(t *testing.T) {
	h := sharedSandbox(t, "gate-on")
	h.mustRunSandboxCLI(t, "db", "set", "--name", h.name, "--termination-delay", "3s")
	t.Cleanup(func() { h.mustRunSandboxCLI(t, "db", "set", "--name", h.name, "--termination-delay", "50ms") })
	for name, test := range map[string]struct{ saved, detaches bool }{
		"plain": {}, "saved": {saved: true}, "detached": {detaches: true}, "detached-saved": {saved: true, detaches: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newTestDeployment(t, h, "again-"+name)
			d.createStorageClass(d.settings.Name)
			d.writeTopology(func(s *topologySettings) { s.Class = s.Name })
			d.mustApply()
			podEvents, sets := podaudit.StartRecording(t, h.clients, d.settings.Name), d.statefulSetUIDs()
			d.writeTopology(func(s *topologySettings) { s.Storage = "2Gi" })
			var flags, restarted []string
			if test.detaches {
				d.configureSimulatedCSIDriver("usw1", "resize", "detached")
				flags = []string{"--restart-to-expand"}
				restarted = []string{"usw1/" + d.settings.Name + "-0", "usw1/" + d.settings.Name + "-1"}
			}
			if test.saved {
				file := filepath.Join(d.dir, "grow.json")
				d.expectExit(0, slices.Concat([]string{"plan", "-o", file}, flags)...)
				flags = append(flags, file)
			}
			assert.Assert(t, d.runAndKillAfterEachWrite(append([]string{"apply", "--auto-approve"}, flags...)...) >= 12)
			assert.DeepEqual(t, countBySize(d.pvcSizes()), map[string]int{"2Gi of 2Gi": 6})
			d.expectStatefulSetsRecreated("2Gi", sets)
			assert.DeepEqual(t, replicasWithRecreatedPods(podEvents), restarted)

			d.writeTopology(func(s *topologySettings) { s.Replicas = map[string]int{"usw1": 2, "use1": 3, "euw1": 2} })
			d.mustApply() // also acquires the lock of a run that was killed after its last write
			assert.DeepEqual(t, countBySize(d.pvcSizes()), map[string]int{"2Gi of 2Gi": 7})
			d.expectSteadyState()
		})
	}
}

// runAndKillAfterEachWrite re-runs a command until it exits by itself, and returns the number of kills. It kills at most twice for each
// kind of write to each PVC, StatefulSet and pod, so that the loop terminates.
func (d *testDeployment) runAndKillAfterEachWrite(args ...string) (kills int) {
	d.t.Helper()
	proxied := *d
	var mu sync.Mutex
	var run quorateProcess
	killsByWrite, killed := map[string]int{}, true
	for cluster, server := range proxied.routeThroughProxy().servers {
		server.ModifyResponse = func(response *http.Response) error {
			write := fmt.Sprint(cluster, requestKind(response.Request), path.Base(response.Request.URL.Path), response.StatusCode)
			mu.Lock()
			defer mu.Unlock()
			if killed || killsByWrite[write] >= 2 || !isSuccessfulExpansionWrite(response) {
				return nil
			}
			killsByWrite[write]++
			killed, kills = true, kills+1
			return errors.Join(errors.New("killed"), run.Signal(syscall.SIGKILL))
		}
	}
	mu.Lock()
	defer mu.Unlock()
	code := 0
	for killed {
		run, killed = proxied.startQuorate(args...), false
		mu.Unlock()
		code = run.Wait()
		mu.Lock()
	}
	assert.Equal(d.t, code, 0, run.Output())
	return kills
}

// isSuccessfulExpansionWrite ignores the lock's fencing writes, with which every run starts.
func isSuccessfulExpansionWrite(response *http.Response) bool {
	kinds := []string{"PATCH persistentvolumeclaims", "PATCH statefulsets", "DELETE statefulsets", "DELETE pods"}
	return response.StatusCode < http.StatusMultipleChoices && slices.Contains(kinds, requestKind(response.Request)) &&
		response.Request.URL.Query().Get("fieldManager") != "quorate-lock"
}
