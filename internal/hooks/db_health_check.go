package hooks

import (
	"fmt"
	"slices"
	"time"
)

// Gate checks whether the database is healthy and complete. It has commands that each print a table of the database's members,
// over all clusters, and the rules that the rows must meet. One replica of every cluster is asked. The gate opens if two
// checks, Interval apart, find nothing wrong anywhere.
type Gate struct {
	Tables []Table `yaml:"tables"`
	// Interval is the shortest time between the two checks, as a Go duration. It must be longer than the database takes to
	// update its tables.
	Interval string `yaml:"interval"`
}

// IntervalDuration returns Interval, which is valid in a profile from LoadProfile.
func (g Gate) IntervalDuration() time.Duration { return mustDuration(g.Interval) }

// WhileFull returns the gate that also opens for a database that takes no writes for lack of space, and has no other trouble.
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
