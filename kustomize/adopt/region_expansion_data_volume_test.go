package adopt_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/adopt"
)

// Adding regions restarts every replica, which loses any data outside the PVC.
func TestDataDirectoryMustBeOnThePVC(t *testing.T) {
	for _, m := range []expansionFixture{
		newExpansionFixture(t, cockroachVendorManifest, "mountPath: /cockroach/cockroach-data", "mountPath: /cockroach/data"),
		newExpansionFixture(t, etcdScriptManifest, "--data-dir", "--wal-dir /tmp/wal --data-dir"),
	} {
		m.assertRefused(t, "--skip-data-volume-checks")
		m.SkipDataVolumeChecks = true
		_, err := adopt.GenerateFiles(m.sources, m.Options)
		assert.NilError(t, err)
	}
}
