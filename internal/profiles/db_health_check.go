package profiles

import (
	"fmt"
	"slices"
	"time"
)

// HealthCheck is the database health check: commands that must succeed, and the rules that their output must meet. It passes if two
// checks, Interval apart, find no problem.
type HealthCheck struct {
	Tables []HealthTable `yaml:"tables"`
	// Interval is the minimum time between the two checks, as a Go duration. It must exceed the refresh period of the tables.
	Interval string `yaml:"interval"`
}

// IntervalDuration returns the parsed Interval, which LoadProfile has validated.
func (g HealthCheck) IntervalDuration() time.Duration { return parseDurationOrZero(g.Interval) }

// QueriesEveryReplica reports whether any table runs on every replica.
func (g HealthCheck) QueriesEveryReplica() bool {
	return slices.ContainsFunc(g.Tables, HealthTable.RunsOnEveryReplica)
}

// QueriesLeader reports whether any table runs on the leader.
func (g HealthCheck) QueriesLeader() bool {
	return slices.ContainsFunc(g.Tables, HealthTable.RunsOnLeader)
}

// AllowingQuotaAlarm returns a copy that also passes if the only problem is that the database has exceeded its quota.
func (g HealthCheck) AllowingQuotaAlarm() HealthCheck {
	g.Tables = slices.Clone(g.Tables)
	for i := range g.Tables {
		g.Tables[i].MayBeFull = g.Tables[i].QuotaAlarm != nil
	}
	return g
}

func (g HealthCheck) validate(fieldPath string, port int) []error {
	errs := validateDuration(fieldPath+".interval", g.Interval)
	if len(g.Tables) == 0 {
		errs = append(errs, fmt.Errorf("%s.tables is empty: the health check needs at least one table", fieldPath))
	}
	for i, t := range g.Tables {
		errs = append(errs, t.validate(fmt.Sprintf("%s.tables[%d]", fieldPath, i), port)...)
	}
	return errs
}
