//go:build soak

package e2e

import (
	"os"
	"testing"

	"gotest.tools/v3/assert"
)

// The running templates come from real ControllerRevisions, with the API server's defaults.
func TestManifestChecksOfAnUpdate(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "manifests")
	b.apply()
	plain, err := os.ReadFile(b.file())
	assert.NilError(t, err)
	add := func(path, value string) {
		patch := "  patches: [{target: {kind: StatefulSet}, patch: '- {op: add, path: /spec/" + path + ", value: " + value + "}'}]\n"
		assert.NilError(t, os.WriteFile(b.file(), []byte(string(plain)+patch), 0o600))
	}
	add("volumeClaimTemplates/0/spec/resources/requests/storage", "2Gi")
	b.expectRefusal("storage-overridden", "apply")
	add("template/spec/containers/0/volumeMounts/0/subPath", "data")
	b.expectRefusal("data-volume-changed", "apply")

	b.expect(0, "apply", "--auto-approve", "--skip-data-volume-checks")
	b.expect(0, "restart", "use1", "--dry-run")
	b.expectRefusal("data-volume-changed", "rollback")
	b.expect(0, "rollback", "--auto-approve", "--skip-data-volume-checks")
}
