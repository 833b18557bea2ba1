package regions

import "quorate.dev/quorate/internal/profiles"

// UsesProfileDirectory reports whether spec.profile names a directory instead of a built-in profile.
func (t *Topology) UsesProfileDirectory() bool { return profiles.IsPath(t.Spec.Profile) }

// ProfileFacts returns the topology's profile, or the zero value if it is unknown or was not read. Its commands have no connection
// settings; to run them, use kustomize.ProfileOf.
func (t *Topology) ProfileFacts() profiles.Profile {
	if t.ProfileSource != nil {
		return t.ProfileSource.Profile
	}
	facts, _ := profiles.Of(t.Spec.Profile)
	return facts
}

// NeedsUserManifests reports whether the topology has a user base, or a profile that requires one.
func (t *Topology) NeedsUserManifests() bool {
	facts := t.ProfileFacts()
	return t.Spec.Base != "" || facts.Name != "" && !facts.HasBuiltinManifests()
}

// DefaultVoterCount returns the default number of voters for a survival goal, given the total number of replicas.
func (t *Topology) DefaultVoterCount(goal Failure, total int) int {
	if t.Spec.Survive.Model == ModelQuorumGroup {
		return total
	}
	voters := t.ProfileFacts().DefaultVoters
	if goal != FailureNone {
		return voters[goal]
	}
	if fewest := voters[FailureNode]; total >= fewest {
		return fewest
	}
	return 1
}

// SupportsDataChecks reports whether a profile's database has corruption checks (spec.dataChecks).
func SupportsDataChecks(profile string) bool {
	facts, _ := profiles.Of(profile)
	return facts.Topology.DataChecks
}
