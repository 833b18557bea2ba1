package adopt_test

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestLocalityFileIsReplacedAndNoted(t *testing.T) {
	a := newExpansionFixture(t, cockroachVendorManifest, "--http-addr 0.0.0.0", "--locality-file=/etc/locality").mustExpand(t)
	assert.Check(t, a.planRefusalCodes() == nil && a.notesContain("--locality-file"), "%q %q", a.planRefusalCodes(), a.notes)
	assert.Check(t, !strings.Contains(fmt.Sprint(a.objects), "--locality-file"))
}
