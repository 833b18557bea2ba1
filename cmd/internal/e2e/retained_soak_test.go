//go:build soak

package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/planner"
)

// persistentVolumes returns the PVs of a cluster that belong, or belonged, to the deployment's namespace.
func (b *bank) persistentVolumes(cluster string) []corev1.PersistentVolume {
	b.t.Helper()
	list, err := b.sandbox.clients[cluster].CoreV1().PersistentVolumes().List(b.t.Context(), metav1.ListOptions{})
	assert.NilError(b.t, err)
	return slices.DeleteFunc(list.Items, func(v corev1.PersistentVolume) bool {
		return v.Spec.ClaimRef == nil || v.Spec.ClaimRef.Namespace != b.settings.Name
	})
}

func (b *bank) kubectlIn(cluster string, args ...string) string {
	b.t.Helper()
	return b.sandbox.kubectl(b.t, "", append([]string{"--context", cluster, "-n", b.settings.Name}, args...)...)
}

// Cancelling a killed replacement restores the reclaim policy. `destroy --delete-data` fails while a finalizer holds a PVC.
func TestCancelledReplacementAndDestroy(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "cancelled")
	b.apply()
	b.killedAfter("PATCH persistentvolumes", http.StatusOK, "replace", "use1/cancelled-1", "--auto-approve")
	listed := b.formerDisks()
	assert.Check(t, len(listed) == 1 && listed[0].State == "in-use", "%+v", listed)
	b.apply()
	for _, volume := range b.persistentVolumes("use1") {
		assert.Check(t, volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete, volume.Name)
	}

	claim := strings.Fields(b.kubectlIn("usw1", "get", "pvc", "-o", "name"))[0]
	b.kubectlIn("usw1", "patch", claim, "-p", `{"metadata": {"finalizers": ["example.com/slow"]}}`)
	b.write(func(s *settings) { s.Timeout = "30s" })
	erase := []string{"destroy", "--delete-data", "cancelled", "--auto-approve"}
	assert.Assert(t, strings.Contains(b.expect(1, erase...).stderr, "example.com/slow"))
	b.kubectlIn("usw1", "patch", claim, "-p", `{"metadata": {"$deleteFromPrimitiveList/finalizers": ["example.com/slow"]}}`)
	b.write(func(s *settings) { s.Timeout = patient })
	b.expect(0, erase...)
	for cluster, client := range b.sandbox.clients {
		assert.Check(t, len(b.persistentVolumes(cluster)) == 0, cluster)
		_, err := client.CoreV1().Namespaces().Get(t.Context(), "cancelled", metav1.GetOptions{})
		assert.ErrorContains(t, err, "not found")
	}
}

// A replacement is killed after it has deleted the PVC, and a new ResourceQuota leaves no capacity for the retained PVC. The replacement
// still finishes, and the PV is listed and deleted, also with roles that cannot list PVs.
func TestRetainedVolumeWithoutClaim(t *testing.T) {
	t.Parallel()
	const user = "unbound-operator"
	b := newBank(t, sandbox(t, "gate-on"), "unbound")
	b.apply()
	replace := []string{"replace", "use1/unbound-1", "--auto-approve"}
	b.killedAfter("PATCH persistentvolumes", http.StatusOK, replace...)
	b.kubectlIn("use1", "delete", "pvc", "datadir-unbound-1", "--wait=false") // the run's next write; its dry run looks the same to a proxy
	var refused struct{ Plan planner.Plan }
	b.document(&refused, 12, "destroy", "--dry-run")
	assert.Check(t, refused.Plan.Refusals[0].Code == "members-moving", refused.Plan.Refusals)

	b.kubectlIn("use1", "create", "quota", "claims", "--hard=persistentvolumeclaims=2")
	b.kubectlIn("use1", "wait", "quota/claims", "--for=jsonpath={.status.used.persistentvolumeclaims}=2", "--timeout=2m")
	// The replica's new PVC takes the freed quota before the run resumes.
	b.kubectlIn("use1", "delete", "pod", "unbound-1")
	b.kubectlIn("use1", "wait", "pod/unbound-1", "--for=create", "--for=condition=PodScheduled", "--timeout=4m")
	b.expect(0, replace...)
	b.expectEmpty()

	b.grant("apply", user)
	operator := *b
	operator.sandbox, _ = b.sandbox.as(t, user)
	var listed struct {
		Volumes   []formerDisk
		Unchecked []struct{ Cluster string }
	}
	operator.document(&listed, 0, "volumes")
	assert.Assert(t, len(listed.Volumes) == 1 && listed.Volumes[0].State == "unbound" && len(listed.Unchecked) == 3, "%+v", listed)
	assert.DeepEqual(t, b.formerDisks(), listed.Volumes)
	b.expect(0, "volumes", "delete", listed.Volumes[0].Claim, "--auto-approve")
	b.volumesAreGone(listed.Volumes...)
	assert.Equal(t, len(b.formerDisks()), 0)
}

// A cluster removal fails while a finalizer holds the StatefulSet. Afterwards `volumes` lists the cluster's retained PV with a command
// that deletes it, and `destroy --delete-data` names it.
func TestVolumesOfRemovedCluster(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "departed")
	write := func(withEurope bool, timeout string) {
		b.write(func(s *settings) { s.Timeout, s.Replicas = timeout, map[string]int{"usw1": 2, "use1": 1, "euw1": 1} })
		data, err := os.ReadFile(b.file())
		assert.NilError(t, err)
		text := strings.Replace(string(data), "failure: region, voters: 5", "failure: node, voters: 3", 1)
		if !withEurope {
			text, _, _ = strings.Cut(strings.Replace(text, ", europe-west1]", "]", 1), "    - name: europe-west1")
		}
		assert.NilError(t, os.WriteFile(b.file(), []byte(text), 0o600))
	}
	write(true, patient)
	b.apply()
	b.keeps("euw1", "statefulsets")
	write(false, "45s")
	assert.Check(t, strings.Contains(b.quorate("apply", "--auto-approve").stderr, "example.com/slow"))
	b.letsGo("euw1", "statefulsets")
	write(false, patient)
	b.apply()

	var listed struct {
		Volumes []struct {
			Cluster, Volume string
			Command         string `json:"delete_command"`
		}
	}
	b.document(&listed, 0, "volumes")
	assert.Assert(t, len(listed.Volumes) == 1 && listed.Volumes[0].Cluster == "euw1", "%+v", listed)
	disk := listed.Volumes[0]
	plan := b.expect(0, "destroy", "--delete-data", "departed", "--dry-run", "--output", "json").stdout
	assert.Assert(t, strings.Contains(plan, disk.Volume))
	shell := exec.CommandContext(t.Context(), "sh", "-c", disk.Command)
	shell.Env = []string{"PATH=" + filepath.Dir(kubectlPath(t)), "HOME=" + b.dir, "KUBECONFIG=" + b.sandbox.kubeconfig}
	out, err := shell.CombinedOutput()
	assert.NilError(t, err, "%s", out)
	b.kubectlIn("euw1", "wait", "pv/"+disk.Volume, "--for=delete", "--timeout=2m")
	assert.Equal(t, len(b.formerDisks()), 0)
}
