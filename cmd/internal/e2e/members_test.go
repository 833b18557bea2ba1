package e2e

import (
	"encoding/json"
	"slices"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

// One node is decommissioned although the command is killed while its data moves, and another node gets a new volume. No other replica
// restarts, and both old volumes are retained until they are deleted.
func TestMembersGo(t *testing.T) {
	t.Parallel()
	b := newBank(t, formerSandbox(t), "fewer")
	b.apply()
	before, journaled := b.volumes("euw1"), len(b.journals())
	recorded := podwatch.Record(t, b.sandbox.clients, "fewer")

	handsOver := func(within string) {
		b.sandbox.must(t, "db", "set", "--name", b.sandbox.name, "--hand-over-for", within)
	}
	handsOver("1h")
	t.Cleanup(func() { handsOver("1s") })
	run := b.start("scale", "euw1=1", "--auto-approve")
	b.awaitUp("euw1", "fewer-1", false)
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	assert.DeepEqual(t, b.memberships("euw1", "fewer-1"), []string{"decommissioning"})
	b.expect(12, "restart", "--dry-run")
	handsOver("1s")
	b.expect(0, "scale", "euw1=1", "--auto-approve")
	b.settings.Replicas["euw1"] = 1
	assert.DeepEqual(t, b.memberships("euw1", "fewer-1"), []string{"decommissioned"})

	b.expect(0, "replace", "euw1/fewer-0", "--auto-approve")
	assert.DeepEqual(t, b.memberships("euw1", "fewer-0"), []string{"decommissioned", "active"})
	recorded.Close()
	assert.DeepEqual(t, recorded.Judge(t, b.journals()[journaled:]), []string{"euw1/fewer-1", "euw1/fewer-0"})
	assert.DeepEqual(t, recorded.Born(), map[string]int{
		"usw1/fewer-0": 1, "usw1/fewer-1": 1, "use1/fewer-0": 1, "use1/fewer-1": 1, "euw1/fewer-0": 2, "euw1/fewer-1": 1,
	})
	b.expectSettled()
	b.expectEmpty()
	b.deletesKept("euw1", before)
}

// deletesKept checks that exactly these PVs are retained, and that `volumes delete` removes them by PVC name.
func (b *bank) deletesKept(cluster string, volumes []string) {
	b.t.Helper()
	var listed struct {
		Volumes []struct{ Claim, Volume string }
	}
	b.document(&listed, 0, "volumes")
	command := []string{"volumes", "delete", "--auto-approve"}
	var kept []string
	for _, v := range listed.Volumes {
		command, kept = append(command, v.Claim), append(kept, v.Volume)
	}
	assert.DeepEqual(b.t, slices.Sorted(slices.Values(kept)), slices.Sorted(slices.Values(volumes)))
	b.expect(0, command...)
	left, err := b.sandbox.clients[cluster].CoreV1().PersistentVolumes().List(b.t.Context(), metav1.ListOptions{})
	assert.NilError(b.t, err)
	for _, volume := range left.Items {
		assert.Assert(b.t, !slices.Contains(volumes, volume.Name), "%s is still there", volume.Name)
	}
	assert.Equal(b.t, len(b.volumes(cluster)), b.settings.Replicas[cluster])
}

// memberships returns the simulated database's membership state of every node that has run in a pod, oldest first.
func (b *bank) memberships(cluster, pod string) []string {
	b.t.Helper()
	var world struct {
		Databases []struct {
			Nodes []struct{ Cluster, Namespace, Pod, Membership string }
		}
	}
	assert.NilError(b.t, json.Unmarshal([]byte(b.sandbox.must(b.t, "db", "state", "--name", b.sandbox.name, "--output", "json")), &world))
	var out []string
	for _, db := range world.Databases {
		for _, n := range db.Nodes {
			if n.Cluster == cluster && n.Namespace == b.settings.Name && n.Pod == pod {
				out = append(out, n.Membership)
			}
		}
	}
	return out
}
