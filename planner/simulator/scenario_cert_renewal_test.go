package simulator

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/certificates"
)

// Runs that are a year apart keep the certificates valid and restart nothing, until one of them reports in time that the CA expires.
func TestYearlyRunsRenewCertificates(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for start, build := range map[time.Duration]func(planner.Input) *planner.Plan{
		0: planner.Build, 35: planner.BuildRenewal, 229: planner.Build, 364: planner.BuildRenewal,
	} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			t := f.t.(*testing.T)
			w := withBuiltinTLS(cockroachTopology(imageV1))
			f.mustApply(w, "install")
			f.advanceTime(t, start*day)
			for year := 0; ; year++ {
				id := fmt.Sprint("year-", year)
				in := f.rotationInput(w, id, "")
				c := f.preparePlan(in, build(in), id)
				assert.NilError(t, c.executePlan())
				assert.Assert(t, !slices.ContainsFunc(c.plan.Steps, planner.Step.Disruptive))
				in = f.rotationInput(w, id, "")
				assert.Assert(t, planner.Build(in).Empty(), "day %d, %s", start, id)
				left := certificates.EarliestExpiry(planner.ReachableStates(in.Observed)).At.Sub(in.Now)
				assert.Assert(t, left > 90*day, "day %d, %s: the status warns", start, id)
				if strings.Contains(strings.Join(c.plan.Notes, ""), "quorate certs rotate --ca") {
					assert.Assert(t, year >= 8)
					return
				}
				assert.Assert(t, left > (366+90)*day, "day %d, %s: %d days left", start, id, left/day)
				f.advanceTime(t, 365*day)
			}
		})
	}
}
