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

// listPersistentVolumes returns the PVs of a cluster that belong, or belonged, to the deployment's namespace.
func (d *testDeployment) listPersistentVolumes(cluster string) []corev1.PersistentVolume {
	d.t.Helper()
	list, err := d.sandbox.clients[cluster].CoreV1().PersistentVolumes().List(d.t.Context(), metav1.ListOptions{})
	assert.NilError(d.t, err)
	return slices.DeleteFunc(list.Items, func(v corev1.PersistentVolume) bool {
		return v.Spec.ClaimRef == nil || v.Spec.ClaimRef.Namespace != d.settings.Name
	})
}

func (d *testDeployment) kubectlInNamespace(cluster string, args ...string) string {
	d.t.Helper()
	return d.sandbox.kubectl(d.t, "", append([]string{"--context", cluster, "-n", d.settings.Name}, args...)...)
}

// Cancelling a killed replacement restores the reclaim policy. `destroy --delete-data` fails while a finalizer holds a PVC.
func TestCancelledReplacementAndDestroy(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "cancelled")
	d.mustApply()
	d.runAndKillAfterRequest("PATCH persistentvolumes", http.StatusOK, "replace", "use1/cancelled-1", "--auto-approve")
	listed := d.listRetainedVolumes()
	assert.Check(t, len(listed) == 1 && listed[0].State == "in-use", "%+v", listed)
	d.mustApply()
	for _, volume := range d.listPersistentVolumes("use1") {
		assert.Check(t, volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete, volume.Name)
	}

	pvc := strings.Fields(d.kubectlInNamespace("usw1", "get", "pvc", "-o", "name"))[0]
	d.kubectlInNamespace("usw1", "patch", pvc, "-p", `{"metadata": {"finalizers": ["example.com/slow"]}}`)
	d.writeTopology(func(s *topologySettings) { s.Timeout = "30s" })
	erase := []string{"destroy", "--delete-data", "cancelled", "--auto-approve"}
	assert.Assert(t, strings.Contains(d.expectExit(1, erase...).stderr, "example.com/slow"))
	d.kubectlInNamespace("usw1", "patch", pvc, "-p", `{"metadata": {"$deleteFromPrimitiveList/finalizers": ["example.com/slow"]}}`)
	d.writeTopology(func(s *topologySettings) { s.Timeout = longStepTimeout })
	d.expectExit(0, erase...)
	for cluster, client := range d.sandbox.clients {
		assert.Check(t, len(d.listPersistentVolumes(cluster)) == 0, cluster)
		_, err := client.CoreV1().Namespaces().Get(t.Context(), "cancelled", metav1.GetOptions{})
		assert.ErrorContains(t, err, "not found")
	}
}

// A replacement is killed after it has deleted the PVC, and a new ResourceQuota leaves no capacity for the retained PVC. The replacement
// still finishes, and the PV is listed and deleted, also with roles that cannot list PVs.
func TestRetainedPVWithoutPVC(t *testing.T) {
	t.Parallel()
	const user = "unbound-operator"
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "unbound")
	d.mustApply()
	replace := []string{"replace", "use1/unbound-1", "--auto-approve"}
	d.runAndKillAfterRequest("PATCH persistentvolumes", http.StatusOK, replace...)
	// the run's next write; its dry run looks the same to a proxy
	d.kubectlInNamespace("use1", "delete", "pvc", "datadir-unbound-1", "--wait=false")
	var refused struct{ Plan planner.Plan }
	d.runForJSON(&refused, 12, "destroy", "--dry-run")
	assert.Check(t, refused.Plan.Refusals[0].Code == "members-moving", refused.Plan.Refusals)

	d.kubectlInNamespace("use1", "create", "quota", "claims", "--hard=persistentvolumeclaims=2")
	d.kubectlInNamespace("use1", "wait", "quota/claims", "--for=jsonpath={.status.used.persistentvolumeclaims}=2", "--timeout=2m")
	// The replica's new PVC takes the freed quota before the run resumes.
	d.kubectlInNamespace("use1", "delete", "pod", "unbound-1")
	d.kubectlInNamespace("use1", "wait", "pod/unbound-1", "--for=create", "--for=condition=PodScheduled", "--timeout=4m")
	d.expectExit(0, replace...)
	d.expectEmptyPlan()

	d.grantRBACMode("apply", user)
	operator := *d
	operator.sandbox, _ = d.sandbox.impersonateUser(t, user)
	var listed struct {
		Volumes   []retainedVolume
		Unchecked []struct{ Cluster string }
	}
	operator.runForJSON(&listed, 0, "volumes")
	assert.Assert(t, len(listed.Volumes) == 1 && listed.Volumes[0].State == "unbound" && len(listed.Unchecked) == 3, "%+v", listed)
	assert.DeepEqual(t, d.listRetainedVolumes(), listed.Volumes)
	d.expectExit(0, "volumes", "delete", listed.Volumes[0].Claim, "--auto-approve")
	d.expectPVsDeleted(listed.Volumes...)
	assert.Equal(t, len(d.listRetainedVolumes()), 0)
}

// A cluster removal fails while a finalizer holds the StatefulSet. Afterwards `volumes` lists the cluster's retained PV with a command
// that deletes it, and `destroy --delete-data` names it.
func TestVolumesOfRemovedCluster(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "departed")
	write := func(withEurope bool, timeout string) {
		d.writeTopology(func(s *topologySettings) {
			s.Timeout, s.Replicas = timeout, map[string]int{"usw1": 2, "use1": 1, "euw1": 1}
		})
		data, err := os.ReadFile(d.topologyPath())
		assert.NilError(t, err)
		text := strings.Replace(string(data), "failure: region, voters: 5", "failure: node, voters: 3", 1)
		if !withEurope {
			text, _, _ = strings.Cut(strings.Replace(text, ", europe-west1]", "]", 1), "    - name: europe-west1")
		}
		assert.NilError(t, os.WriteFile(d.topologyPath(), []byte(text), 0o600))
	}
	write(true, longStepTimeout)
	d.mustApply()
	d.addFinalizer("euw1", "statefulsets")
	write(false, "45s")
	assert.Check(t, strings.Contains(d.runQuorate("apply", "--auto-approve", "--allow-removal=euw1").stderr, "example.com/slow"))
	d.removeFinalizer("euw1", "statefulsets")
	write(false, longStepTimeout)
	d.mustApply()

	var listed struct {
		Volumes []struct {
			Cluster, Volume string
			Command         string `json:"delete_command"`
		}
	}
	d.runForJSON(&listed, 0, "volumes")
	assert.Assert(t, len(listed.Volumes) == 1 && listed.Volumes[0].Cluster == "euw1", "%+v", listed)
	volume := listed.Volumes[0]
	plan := d.expectExit(0, "destroy", "--delete-data", "departed", "--dry-run", "--output", "json").stdout
	assert.Assert(t, strings.Contains(plan, volume.Volume))
	shell := exec.CommandContext(t.Context(), "sh", "-c", volume.Command)
	shell.Env = []string{"PATH=" + filepath.Dir(kubectlPath(t)), "HOME=" + d.dir, "KUBECONFIG=" + d.sandbox.kubeconfig}
	out, err := shell.CombinedOutput()
	assert.NilError(t, err, "%s", out)
	d.kubectlInNamespace("euw1", "wait", "pv/"+volume.Volume, "--for=delete", "--timeout=2m")
	assert.Equal(t, len(d.listRetainedVolumes()), 0)
}
