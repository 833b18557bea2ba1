package planner

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

func TestPlanNotesExpiredExtraCA(t *testing.T) {
	t.Parallel()
	created := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	ca, err := certificates.NewCA("next", created, rand.Reader)
	assert.NilError(t, err)
	tls := regions.TLS{Mode: regions.TLSCertManager, Issuer: &regions.Issuer{Name: "ours"}, AlsoTrust: string(ca.Certificate())}
	for now, expired := range map[time.Time]bool{created: false, created.Add(2 * certificates.CALifetime): true} {
		d := &planBuilder{plan: &Plan{}}
		ensureCertificates(&planState{Input: Input{
			Topology: &regions.Topology{Spec: regions.Spec{Profile: "cockroachdb", TLS: tls}},
			Now:      now,
		}}, d)
		noted := slices.ContainsFunc(d.plan.Notes, func(note string) bool { return strings.Contains(note, regions.CodeTrustedExpired) })
		assert.Equal(t, noted, expired, d.plan.Notes)
		assert.Equal(t, len(d.plan.Refusals), 0)
	}
}
