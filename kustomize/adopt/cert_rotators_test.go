package adopt_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/adopt"
)

const rotatorCronJobNames = "bank-cockroachdb-rotate-self-signer bank-cockroachdb-rotate-self-signer-client"

// selfSignedChart returns the Helm chart with TLS and the self-signer's CronJobs, after edits to the CronJobs.
func selfSignedChart(t *testing.T, edits ...string) expansionFixture {
	t.Helper()
	m := newExpansionFixture(t, upstreamManifestsDir+"helm.yaml", "replicas: 1", "replicas: 3", "--insecure", "--certs-dir=/certs")
	m.sources[0].CronJobs = newExpansionFixture(t, upstreamManifestsDir+"helm-self-signer.yaml", edits...).sources[0].Objects
	return m
}

func TestActiveCertRotatorsBlockExpansion(t *testing.T) {
	selfSignedChart(t).assertRefused(t, rotatorCronJobNames)
	const suspendedButRunning = "status: {active: [{name: job}]}\nspec:\n  suspend: true\n  schedule:"
	selfSignedChart(t, "spec:\n  schedule:", suspendedButRunning).assertRefused(t, rotatorCronJobNames)

	generic := selfSignedChart(t)
	generic.HooksUnusable = "no root certificate"
	generic.assertRefused(t, rotatorCronJobNames)
	generic.assertRefused(t, generic.HooksUnusable)

	generic.Into = nil
	result, err := adopt.GenerateFiles(generic.sources, generic.Options)
	assert.NilError(t, err)
	assert.Check(t, adoptionResult{notes: result.Notes}.notesContain(rotatorCronJobNames), "adopting without --into must warn: %v",
		result.Notes)
}

func TestOtherCronJobsAllowExpansion(t *testing.T) {
	for name, edits := range map[string][]string{
		"suspended":           {"  schedule:", "  suspend: true\n  schedule:"},
		"another StatefulSet": {"value: bank-cockroachdb", "value: other"},
		"another command":     {"[rotate,", "[backup,"},
	} {
		assert.Check(t, !selfSignedChart(t, edits...).mustExpand(t).notesContain("CronJob"), name)
	}
	forbidden := selfSignedChart(t)
	forbidden.sources[0].CronJobs, forbidden.sources[0].CronJobsForbidden = nil, true
	assert.Check(t, forbidden.mustExpand(t).notesContain("CronJobs"))
}
