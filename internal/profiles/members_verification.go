package profiles

import "slices"

// VerifiesMembership reports whether runs confirm that the replicas form one database: a health table must have a row for every replica,
// or the bootstrap ends only when the database lists all of them. A check that each replica makes of itself would also pass for separate
// databases, and so would a member list that is only read to remove a member.
func (d Profile) VerifiesMembership() bool {
	listsEveryReplica := func(t HealthTable) bool { return t.KeyValue != "" && !t.Partial }
	return d.Members.StartupState || d.Hooks.HealthCheck != nil && slices.ContainsFunc(d.Hooks.HealthCheck.Tables, listsEveryReplica)
}
