//go:build soak

package e2e

import (
	"os"
	"testing"

	"gotest.tools/v3/assert"
)

// The running templates come from real ControllerRevisions, with the API server's defaults.
func TestUpdateRefusesDataVolumeChanges(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "manifests")
	d.mustApply()
	plain, err := os.ReadFile(d.topologyPath())
	assert.NilError(t, err)
	add := func(path, value string) {
		patch := "  patches: [{target: {kind: StatefulSet}, patch: '- {op: add, path: /spec/" + path + ", value: " + value + "}'}]\n"
		assert.NilError(t, os.WriteFile(d.topologyPath(), []byte(string(plain)+patch), 0o600))
	}
	add("volumeClaimTemplates/0/spec/resources/requests/storage", "2Gi")
	d.expectCommandRefused("storage-overridden", "apply")
	add("template/spec/containers/0/volumeMounts/0/subPath", "data")
	d.expectCommandRefused("data-volume-changed", "apply")

	d.expectExit(0, "apply", "--auto-approve", "--skip-data-volume-checks")
	d.expectExit(0, "restart", "use1", "--dry-run")
	d.expectCommandRefused("data-volume-changed", "rollback")
	d.expectExit(0, "rollback", "--auto-approve", "--skip-data-volume-checks")
}
