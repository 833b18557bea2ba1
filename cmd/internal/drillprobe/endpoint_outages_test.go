package drillprobe

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/drill"
)

func at(s float64) time.Time { return time.Unix(1000, 0).Add(seconds(s)) }

// service is down from one time to another, in one of the ways in which an endpoint fails.
type service struct {
	from, to float64
	// rejects fails connections at once. Otherwise a statement hangs, and completes at the end if it resumes.
	rejects, resumes bool
	// roundTrip is the distance to the primary before and after the outage. A connection takes five.
	roundTrip [2]float64
}

func (s service) attemptAt(started float64) attempt {
	trip, timeout := s.roundTrip[0], endpoints.ProbeTimeout.Seconds()
	if started+5*trip >= s.from {
		trip = s.roundTrip[1]
	}
	sent := started + 5*trip
	switch {
	case started+5*s.roundTrip[0] < s.from, started >= s.to:
		return attempt{at(started), at(sent), at(sent + trip), ""}
	case s.rejects:
		return attempt{at(started), at(started), at(started + 0.01), "refused"}
	case s.resumes && max(sent, s.to)+trip < started+timeout:
		return attempt{at(started), at(sent), at(max(sent, s.to) + trip), ""}
	}
	return attempt{at(started), at(sent), at(started + timeout), "timed out"}
}

func (s service) probe(from, to float64) (all []attempt) {
	for started := from; started < to; started += endpoints.ProbeInterval.Seconds() {
		all = append(all, s.attemptAt(started))
	}
	return all
}

// With 100 ms between regions, each end is known to within a second, however the attempts fail.
func TestOutageEndsAreKnownToASecond(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		trip := rapid.SampledFrom([]float64{0.001, 0.02, 0.1})
		s := service{
			from: rapid.Float64Range(10, 11).Draw(t, "from"), rejects: rapid.Bool().Draw(t, "rejects"),
			resumes: rapid.Bool().Draw(t, "resumes"), roundTrip: [2]float64{trip.Draw(t, "before"), trip.Draw(t, "after")},
		}
		s.to = s.from + rapid.Float64Range(3, 40).Draw(t, "duration")
		report := summariseAttempts(drill.ProbeReport{}, s.probe(0, 60), at(0), at(60))
		assert.Equal(t, len(report.Outages), 1, "%+v", report)
		o, firstAnswer := report.Outages[0], s.to+6*s.roundTrip[1]
		assert.Assert(t, !o.After.After(at(s.from)) && !o.Failed.Before(at(s.from)), "%+v", o)
		assert.Assert(t, !o.Failing.After(at(firstAnswer)) && !o.Before.Before(at(s.to)), "%+v", o)
		assert.Assert(t, o.Failed.Sub(o.After) < time.Second && o.Before.Sub(o.Failing) < time.Second, "%+v", o)
		assert.Assert(t, report.Resolution < time.Second && report.Skipped == 0 && report.Stopped.IsZero(), "%+v", report)
	})
}

func TestMissingAttemptsAreNeitherDowntimeNorUptime(t *testing.T) {
	t.Parallel()
	up, times := service{from: 100, to: 100}, drill.Timeline{Begun: at(0), Struck: at(10), Reverted: at(40), AllRecovered: at(50)}
	for name, c := range map[string]struct {
		attempts []attempt
		outages  int
		want     drill.Verdict
	}{
		"complete":             {up.probe(0, 60), 0, drill.Passed},
		"a short pause":        {append(up.probe(0, 20), up.probe(25, 60)...), 0, drill.Passed},
		"a long pause":         {append(up.probe(0, 5), up.probe(55, 60)...), 0, drill.Inconclusive},
		"stopped early":        {up.probe(0, 45), 0, drill.Inconclusive},
		"started late":         {up.probe(45, 60), 0, drill.Inconclusive},
		"never ran":            {nil, 0, drill.Inconclusive},
		"one failed attempt":   {service{from: 20, to: 20.4, rejects: true}.probe(0, 60), 1, drill.Passed},
		"a stall that resumes": {service{from: 20, to: 23, resumes: true}.probe(0, 60), 1, drill.Passed},
		"never recovered":      {service{from: 20, to: 100, rejects: true}.probe(0, 60), 1, drill.Failed},
		"never worked":         {service{to: 100, rejects: true}.probe(0, 60), 1, drill.Inconclusive},
	} {
		report := summariseAttempts(drill.ProbeReport{}, c.attempts, at(0), at(60))
		verdict, _ := drill.Evaluate(drill.Objectives{Recover: 30 * time.Second},
			drill.Measurements{Accounts: []drill.ProbeReport{report}, Times: times})
		assert.Check(t, verdict == c.want && len(report.Outages) == c.outages, "%s: %s, %+v", name, verdict, report)
	}
}
