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

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

// An expansion is killed after each write to a PVC, StatefulSet or pod, and re-run immediately while pods are still terminating. The test
// does not run in parallel, because it delays pod termination in the whole sandbox.
func TestDisksGrowThoughKilledAtEachWrite(t *testing.T) {
	h := sandbox(t, "gate-on")
	h.must(t, "db", "set", "--name", h.name, "--termination-delay", "3s")
	t.Cleanup(func() { h.must(t, "db", "set", "--name", h.name, "--termination-delay", "50ms") })
	for name, test := range map[string]struct{ saved, detaches bool }{
		"plain": {}, "saved": {saved: true}, "detached": {detaches: true}, "detached-saved": {saved: true, detaches: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBank(t, h, "again-"+name)
			b.makesClass(b.settings.Name)
			b.write(func(s *settings) { s.Class = s.Name })
			b.apply()
			recorded, sets := podwatch.Record(t, h.clients, b.settings.Name), b.setUIDs()
			b.write(func(s *settings) { s.Storage = "2Gi" })
			var flags, restarted []string
			if test.detaches {
				b.drivesAs("usw1", "resize", "detached")
				flags = []string{"--restart-to-grow"} // the alias of --restart-to-expand
				restarted = []string{"usw1/" + b.settings.Name + "-0", "usw1/" + b.settings.Name + "-1"}
			}
			if test.saved {
				file := filepath.Join(b.dir, "grow.json")
				b.expect(0, slices.Concat([]string{"plan", "-o", file}, flags)...)
				flags = append(flags, file)
			}
			assert.Assert(t, b.killedAtEachWrite(append([]string{"apply", "--auto-approve"}, flags...)...) >= 12)
			assert.DeepEqual(t, tally(b.claimSizes()), map[string]int{"2Gi of 2Gi": 6})
			b.expectRemade("2Gi", sets)
			assert.DeepEqual(t, remade(recorded), restarted)

			b.write(func(s *settings) { s.Replicas = map[string]int{"usw1": 2, "use1": 3, "euw1": 2} })
			b.apply() // also acquires the lock of a run that was killed after its last write
			assert.DeepEqual(t, tally(b.claimSizes()), map[string]int{"2Gi of 2Gi": 7})
			b.expectSettled()
		})
	}
}

// killedAtEachWrite re-runs a command until it exits by itself, and returns the number of kills. It kills at most twice for each kind of
// write to each PVC, StatefulSet and pod, so that the loop terminates.
func (b *bank) killedAtEachWrite(args ...string) (kills int) {
	b.t.Helper()
	through := *b
	var mu sync.Mutex
	var run running
	had, killed := map[string]int{}, true
	for cluster, server := range through.proxied().servers {
		server.ModifyResponse = func(answer *http.Response) error {
			write := fmt.Sprint(cluster, requestKind(answer.Request), path.Base(answer.Request.URL.Path), answer.StatusCode)
			mu.Lock()
			defer mu.Unlock()
			if killed || had[write] >= 2 || !changesDisks(answer) {
				return nil
			}
			had[write]++
			killed, kills = true, kills+1
			return errors.Join(errors.New("killed"), run.Signal(syscall.SIGKILL))
		}
	}
	mu.Lock()
	defer mu.Unlock()
	code := 0
	for killed {
		run, killed = through.start(args...), false
		mu.Unlock()
		code = run.Wait()
		mu.Lock()
	}
	assert.Equal(b.t, code, 0, run.Output())
	return kills
}

// changesDisks ignores the lock's fencing writes, with which every run starts.
func changesDisks(answer *http.Response) bool {
	kinds := []string{"PATCH persistentvolumeclaims", "PATCH statefulsets", "DELETE statefulsets", "DELETE pods"}
	return answer.StatusCode < http.StatusMultipleChoices && slices.Contains(kinds, requestKind(answer.Request)) &&
		answer.Request.URL.Query().Get("fieldManager") != "quorate-lock"
}
