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
func TestRightsOnVolumes(t *testing.T) {
	t.Parallel()
	const user = "disks-operator"
	admin := newBank(t, sandbox(t, "gate-on"), "disks")
	admin.write(func(s *settings) { s.Replicas = each(3) })
	admin.makesNamespaces()
	admin.grant("apply", user)
	operator := *admin
	var record *recorder
	operator.sandbox, record = admin.sandbox.as(t, user)
	operator.apply()

	operator.write(func(s *settings) { s.Replicas["use1"] = 2 })
	assert.Equal(t, operator.planned(12).Refusals[0].Code, "volumes-denied")
	operator.expect(0, "apply", "--auto-approve", "--keep-pvc-names")
	left := operator.formerDisks()
	assert.Assert(t, len(left) == 1 && left[0].State == "left", "%+v", left)
	r := operator.expect(12, "volumes", "delete", "use1/"+left[0].Claim, "--auto-approve")
	assert.Assert(t, strings.Contains(r.stderr, "quorate rbac --mode volumes --cluster use1"), r.stderr)

	printed := admin.grant("volumes", user)
	operator.write(func(s *settings) { s.Replicas = each(2) })
	operator.apply()
	kept := slices.DeleteFunc(operator.formerDisks(), func(d formerDisk) bool { return d.State != "kept" })
	assert.Equal(t, len(kept), 2)
	operator.expect(0, "volumes", "delete", kept[0].Claim, "use1/"+left[0].Claim, "--auto-approve")
	admin.volumesAreGone(kept[0], left[0])
	assert.DeepEqual(t, operator.formerDisks(), kept[1:])
	assert.Check(t, len(record.unused(kept[0].Cluster, printed[kept[0].Cluster].rights())) == 0)
	operator.expectEmpty()

	admin.grant("destroy-data", user)
	operator.expect(0, "destroy", "--delete-data", "disks", "--auto-approve")
	admin.volumesAreGone(kept[1])
}

// formerDisk is one entry in the output of `quorate volumes`.
type formerDisk struct{ Cluster, Claim, Volume, State string }

func (b *bank) formerDisks() []formerDisk {
	b.t.Helper()
	var listed struct{ Volumes []formerDisk }
	b.document(&listed, 0, "volumes")
	return listed.Volumes
}

func (b *bank) volumesAreGone(disks ...formerDisk) {
	b.t.Helper()
	for _, disk := range disks {
		_, err := b.sandbox.clients[disk.Cluster].CoreV1().PersistentVolumes().Get(b.t.Context(), disk.Volume, metav1.GetOptions{})
		assert.ErrorContains(b.t, err, "not found")
	}
}
