package e2e

import (
	"encoding/json"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

func (b *bank) left(cluster string) (pods, claims int) {
	b.t.Helper()
	core := b.sandbox.clients[cluster].CoreV1()
	there, err := core.Pods(b.settings.Name).List(b.t.Context(), metav1.ListOptions{})
	assert.NilError(b.t, err)
	disks, err := core.PersistentVolumeClaims(b.settings.Name).List(b.t.Context(), metav1.ListOptions{})
	assert.NilError(b.t, err)
	return len(there.Items), len(disks.Items)
}

func (b *bank) expectEvacuated(cluster string) {
	b.t.Helper()
	pods, claims := b.left(cluster)
	assert.Equal(b.t, pods, 0)
	assert.Equal(b.t, claims, b.settings.Replicas[cluster])
	var status struct {
		Clusters []struct {
			Name       string
			Evacuation *regions.Evacuation
		}
	}
	assert.NilError(b.t, json.Unmarshal([]byte(b.expect(0, "status", "--output", "json").stdout), &status))
	for _, c := range status.Clusters {
		assert.Equal(b.t, c.Evacuation != nil, c.Name == cluster, c.Name)
	}
}

// An evacuation resumes after being killed. No command restarts the region's replicas until it is restored.
func TestEvacuate(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "emptied")
	b.apply()
	b.expect(10, "region", "evacuate", "mars", "--dry-run")
	b.countsVoters("region", "evacuate", "us-east1")
	b.expectEmpty()

	run := b.start("region", "evacuate", "us-east1", "--auto-approve")
	run.narrates(t, "evacuated")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	b.expect(0, "region", "evacuate", "us-east1", "--auto-approve")
	b.expectEvacuated("use1")
	b.apply()
	b.expect(12, "drill", "run", "region-loss", "--lose", "us-west1", "--dry-run")
	b.expectEvacuated("use1")

	b.expect(0, "region", "restore", "us-east1", "--auto-approve")
	b.expectSettled()
	b.expectEmpty()
}
