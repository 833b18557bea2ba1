// Package lifecycle answers whether a database may be serving. Start with [Evidence.Stage].
package lifecycle

// Stage is the state of a database's installation. The zero value skips no check.
type Stage uint8

// The values of Stage.
const (
	// Unknown means that a cluster could not be read, and the others show no installed database. It may have data, and may be serving.
	Unknown Stage = iota
	// Installed means that the database has data. It counts as serving even while every replica is down.
	Installed
	// MayServe means that no installation has finished, but the running members may have clients.
	MayServe
	// CannotServe means that no installation has finished, and the members, if there are any, are shown not to serve.
	CannotServe
)

// IsInstalled reports whether the database is known to have data. False does not mean that it has none: see IsNew.
func (s Stage) IsInstalled() bool { return s == Installed }

// IsNew reports whether every cluster was read, and none shows an installed database. Otherwise the survival goal applies.
func (s Stage) IsNew() bool { return s == MayServe || s == CannotServe }

// Evidence is what the clusters and the database show. The zero value gives Unknown.
type Evidence struct {
	// IsRecorded is set if a state ConfigMap has the database's ID or a finished installation.
	IsRecorded bool
	// Ready counts the ready members. At most ReadyBeforeBootstrap can be ready before the database has bootstrapped.
	Ready, ReadyBeforeBootstrap int
	// IsComplete is set if every cluster was read.
	IsComplete bool
	// LacksMajority is set if at least half of the members are known not to run.
	LacksMajority bool
	// AwaitsInit is set if the database needs an init command that has not begun, and all its volumes were created empty.
	AwaitsInit bool
	// ReportsNoQuorum is set if quorate started the members, and each running one has reported that there is no quorum.
	ReportsNoQuorum bool
}

// Stage derives the stage.
func (e Evidence) Stage() Stage {
	switch {
	case e.IsRecorded || e.Ready > e.ReadyBeforeBootstrap:
		return Installed
	case !e.IsComplete:
		return Unknown
	case e.LacksMajority || e.AwaitsInit || e.ReportsNoQuorum:
		return CannotServe
	}
	return MayServe
}
