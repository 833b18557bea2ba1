package adopt_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/adopt"
)

// Adding regions restarts every replica, which loses any data outside the PVC.
func TestDataDirectoryMustBeOnThePVC(t *testing.T) {
	for _, m := range []move{
		moving(t, vendors, "mountPath: /cockroach/cockroach-data", "mountPath: /cockroach/data"),
		moving(t, script, "--data-dir", "--wal-dir /tmp/wal --data-dir"),
	} {
		m.refused(t, "--skip-data-volume-checks")
		m.SkipDataVolumeChecks = true
		_, err := adopt.Files(m.from, m.Options)
		assert.NilError(t, err)
	}
}
