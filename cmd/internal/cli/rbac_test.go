package cli

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/certissuer"
	"quorate.dev/quorate/dns/matrix"
)

func TestForbiddenChecksNameTheirRBACMode(t *testing.T) {
	t.Parallel()
	const denied = `pods "p" is forbidden: User "u" cannot create resource "pods/portforward" in API group ""`
	for mode, err := range map[string]error{
		"apply":      certificateCheckError(nil, []certissuer.CheckResult{{Problem: denied}}, false),
		"dns-verify": verificationError(matrix.LookupReport{Rows: []matrix.Row{{Problem: denied}}}, false),
	} {
		assert.Check(t, cmp.Contains(nextStepHint(err), "quorate rbac --mode "+mode))
	}
	assert.Check(t, cmp.Contains(nextStepHint(errors.New(denied)), "quorate rbac"))
}
