package simulator

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/certificates"
)

// A cluster may lack a name that only clients use until it is reissued, but never a name that the replicas use, or a trusted CA.
func TestInvariantChecksCertificateNames(t *testing.T) {
	t.Parallel()
	const hostName = "db.example.org"
	for name, c := range map[string]struct {
		lacks, changed    string
		otherCA, violates bool
	}{
		"host name, not reissued yet": {lacks: hostName, changed: "west"},
		"host name, just reissued":    {lacks: hostName, changed: "east", violates: true},
		"name of the replicas":        {lacks: "*.east.", changed: "west", violates: true},
		"untrusted CA":                {lacks: hostName, changed: "west", otherCA: true, violates: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := postgresTopology()
			f := New(w.buildTopology(t), testAssumptions)
			applyAllAndCollectEvents(t, f, w)
			f.topology.Spec.TLS.HostNames = []string{hostName}
			east, ca := f.clusters["east"], f.ca.Present
			if c.otherCA {
				var err error
				ca, err = certificates.NewCA("other", f.now(), rand.Reader)
				assert.NilError(t, err)
			}
			for _, want := range certificates.RequiredForCluster(f.topology, east.clusterSpec(), f.profileCertificates()) {
				want.Names = slices.DeleteFunc(want.Names, func(name string) bool { return strings.HasPrefix(name, c.lacks) })
				pair, err := ca.Issue(want, f.now(), rand.Reader)
				assert.NilError(t, err)
				east.certificates.Chains[want.File] = string(pair.Certificate)
			}
			f.checkCertificatesAccepted(north0, east.certificates.Trusted, "east", c.changed)
			assert.Equal(t, len(f.Violations()) > 0, c.violates, "%q", f.Violations())
		})
	}
}
