package hooks

import (
	"fmt"
	"slices"
	"time"
)

// Gate is the database health check: commands that print tables of the members in all clusters, and the rules that the rows must meet.
// One replica per cluster is queried. It passes if two checks, Interval apart, find no problem.
type Gate struct {
	Tables []Table `yaml:"tables"`
	// Interval is the minimum time between the two checks, as a Go duration. It must exceed the refresh period of the tables.
	Interval string `yaml:"interval"`
}

// IntervalDuration returns the parsed Interval, which LoadProfile has validated.
func (g Gate) IntervalDuration() time.Duration { return mustDuration(g.Interval) }

// WhileFull returns a copy that also passes if the only problem is that the database has exceeded its quota.
func (g Gate) WhileFull() Gate {
	g.Tables = slices.Clone(g.Tables)
	for i := range g.Tables {
		g.Tables[i].MayBeFull = g.Tables[i].WhileFull != nil
	}
	return g
}

func (g Gate) check(place string, port int) []error {
	errs := checkDuration(place+".interval", g.Interval)
	if len(g.Tables) == 0 {
		errs = append(errs, fmt.Errorf("%s.tables is empty: the health check needs at least one table", place))
	}
	for i, t := range g.Tables {
		errs = append(errs, t.check(fmt.Sprintf("%s.tables[%d]", place, i), port)...)
	}
	return errs
}
