package profiles_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

// The fixtures follow CockroachDB's CLI columns (pkg/cli/node.go) and licence metric (pkg/server/license).
func TestFinalizationBlockersAreDetected(t *testing.T) {
	t.Parallel()
	p, err := profiles.Load("cockroachdb", profiles.ConnectionOptions{AdvertisedScheme: "http"})
	assert.NilError(t, err)
	const nodes = `id,address,sql_address,build,started_at,updated_at,locality,is_available,is_live
1,a:26257,a:26257,v25.4.1,2026-01-02 03:03:05 +0000 UTC,2026-01-02 03:04:05 +0000 UTC,"region=eu,zone=a",true,true
7,b:26257,b:26257,v25.4.1,2026-01-02 03:03:05 +0000 UTC,2026-01-02 03:04:05 +0000 UTC,"region=eu,zone=b",false,false
`
	for name, test := range map[string]struct {
		answer string
		found  int
	}{
		"a dead node": {nodes, 1}, "a licence for a year": {"days\n365\n", 0}, "for a month and a day": {"days\n30\n", 0},
		"for some days": {"days\n12\n", 1}, "none": {"days\n0\n", 1}, "ended": {"days\n-40\n", 1}, "no answer": {"", 0},
		// Both setting queries get this output.
		"a setting that is off": {"any\nf\n", 2}, "a setting that is on": {"any\nt\n", 0},
	} {
		var found []string
		for _, o := range p.Upgrade.Finalization.Blockers {
			found = slices.Concat(found, o.ParseWarnings(test.answer))
		}
		assert.Equal(t, len(found), test.found, "%s: %q", name, found)
	}
}

// Users must not be told to decommission a temporarily unavailable node, because it could then never rejoin.
func TestUnavailableReplicaIsNotABlocker(t *testing.T) {
	t.Parallel()
	p, err := profiles.Load("cockroachdb", profiles.ConnectionOptions{AdvertisedScheme: "http"})
	assert.NilError(t, err)
	const nodes = `id,address,sql_address,build,started_at,updated_at,locality,is_available,is_live
1,bank-0.use1.bank.example.com:26257,a:26257,v25.4.1,2026-01-02 03:03:05 +0000 UTC,2026-01-02 03:04:05 +0000 UTC,"region=us,zone=a",true,true
2,bank-1.use1.bank.example.com:26257,b:26257,v25.4.1,2026-01-02 03:03:05 +0000 UTC,2026-01-02 03:04:05 +0000 UTC,"region=us,zone=b",false,false
12,bank-9.use1.bank.example.com:26257,c:26257,v25.4.1,2026-01-02 03:03:05 +0000 UTC,2026-01-02 03:04:05 +0000 UTC,"region=us,zone=b",false,false
`
	dead := p.Upgrade.Finalization.Blockers[0]
	assert.Equal(t, len(dead.ParseWarnings(nodes)), 2)
	warnings := dead.WarningsForResult(nodes, nil, "bank-1.use1.bank.example.com")
	assert.Equal(t, len(warnings), 1)
	assert.Assert(t, strings.HasPrefix(warnings[0], "CockroachDB node 12 "), warnings[0])
}

// A missing table or column causes one warning per query. A setting that the version does not have yet causes none.
func TestFailedBlockerQueriesWarnOnce(t *testing.T) {
	t.Parallel()
	p, err := profiles.Load("cockroachdb", profiles.ConnectionOptions{AdvertisedScheme: "http"})
	assert.NilError(t, err)
	for text, want := range map[string]int{
		`exit 1: ERROR: relation "crdb_internal.node_metrics" does not exist`:               4,
		"exit 1: ERROR: Access to crdb_internal and system is restricted.":                  4,
		"exit 1: ERROR: unknown cluster setting 'cluster.auto_upgrade.enabled'\nmore of it": 3,
	} {
		var warnings []string
		for _, o := range p.Upgrade.Finalization.Blockers {
			warnings = slices.Concat(warnings, o.WarningsForResult("", errors.New(text)))
		}
		assert.Equal(t, len(warnings), want, "%s: %q", text, warnings)
	}
}
