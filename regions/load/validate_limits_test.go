package load

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestListsOfNamesAreLimited(t *testing.T) {
	t.Parallel()
	for field, limit := range map[string]struct {
		code       string
		fits, over int
	}{
		"tls: {hostNames: [%s]}":                                                 {codeNameTooLong, 3000, 3600},
		"roles: [{name: a, memberOf: [%s]}]":                                     {codeInvalidAccount, maxListedNames, 30000},
		"roles: [{name: a}], databases: [{name: a, owner: a, extensions: [%s]}]": {codeInvalidAccount, maxListedNames, maxListedNames + 1},
	} {
		for _, count := range []int{limit.fits, limit.over} {
			names := make([]string, count)
			for i := range names {
				names[i] = fmt.Sprintf("tenant-%06d.db.example.com", i)
			}
			_, problems := Parse(fmt.Appendf(nil, `{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: bank},
			  spec: {profile: postgres, `+field+`}}`, strings.Join(names, ",")), "topology.yaml")
			isRefused := slices.ContainsFunc(problems, func(p regions.Problem) bool { return p.Code == limit.code })
			assert.Check(t, isRefused == (count == limit.over), "%s with %d", field, count)
		}
	}
}
