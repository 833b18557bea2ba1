//go:build soak

package e2e

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Without the permissions of mode volumes, a scale-down can only leave PVCs in place. With exactly these permissions, volumes are
// retained and deleted.
func TestRBACModeVolumes(t *testing.T) {
	t.Parallel()
	const user = "disks-operator"
	admin := newTestDeployment(t, sharedSandbox(t, "gate-on"), "disks")
	admin.writeTopology(func(s *topologySettings) { s.Replicas = replicasPerCluster(3) })
	admin.createNamespaces()
	admin.grantRBACMode("apply", user)
	operator := *admin
	var usage *permissionRecorder
	operator.sandbox, usage = admin.sandbox.impersonateUser(t, user)
	operator.mustApply()

	operator.writeTopology(func(s *topologySettings) { s.Replicas["use1"] = 2 })
	assert.Equal(t, operator.planWithExitCode(12, "--allow-removal=use1").Refusals[0].Code, "volumes-denied")
	operator.mustApply("--allow-removal=use1", "--keep-pvc-names")
	leftInPlace := operator.listRetainedVolumes()
	assert.Assert(t, len(leftInPlace) == 1 && leftInPlace[0].State == "left", "%+v", leftInPlace)
	r := operator.expectExit(12, "volumes", "delete", "use1/"+leftInPlace[0].Claim, "--auto-approve")
	assert.Assert(t, strings.Contains(r.stderr, "quorate rbac --mode volumes --cluster use1"), r.stderr)

	printed := admin.grantRBACMode("volumes", user)
	operator.writeTopology(func(s *topologySettings) { s.Replicas = replicasPerCluster(2) })
	operator.mustApply("--allow-removal=usw1", "--allow-removal=euw1")
	retained := slices.DeleteFunc(operator.listRetainedVolumes(), func(volume retainedVolume) bool { return volume.State != "kept" })
	assert.Equal(t, len(retained), 2)
	operator.expectExit(0, "volumes", "delete", retained[0].Claim, "use1/"+leftInPlace[0].Claim, "--auto-approve")
	admin.expectPVsDeleted(retained[0], leftInPlace[0])
	assert.DeepEqual(t, operator.listRetainedVolumes(), retained[1:])
	assert.Check(t, len(usage.unusedPermissions(retained[0].Cluster, printed[retained[0].Cluster].listPermissions())) == 0)
	operator.expectEmptyPlan()

	admin.grantRBACMode("destroy-data", user)
	operator.expectExit(0, "destroy", "--delete-data", "disks", "--auto-approve")
	admin.expectPVsDeleted(retained[1])
}

// retainedVolume is one entry in the output of `quorate volumes`.
type retainedVolume struct{ Cluster, Claim, Volume, State string }

func (d *testDeployment) listRetainedVolumes() []retainedVolume {
	d.t.Helper()
	var listed struct{ Volumes []retainedVolume }
	d.runForJSON(&listed, 0, "volumes")
	return listed.Volumes
}

func (d *testDeployment) expectPVsDeleted(volumes ...retainedVolume) {
	d.t.Helper()
	for _, volume := range volumes {
		_, err := d.sandbox.clients[volume.Cluster].CoreV1().PersistentVolumes().Get(d.t.Context(), volume.Volume, metav1.GetOptions{})
		assert.ErrorContains(d.t, err, "not found")
	}
}
