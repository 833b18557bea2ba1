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

// needsUserManifests reports whether the topology has a user base, or a profile that requires one.
func (t *Topology) needsUserManifests() bool {
	facts := t.ProfileFacts()
	return t.Spec.Base != "" || facts.Name != "" && !facts.HasBuiltinManifests()
}

// profileNamesWhere returns the sorted names of the profiles that match.
func profileNamesWhere(has func(profiles.Profile) bool) []string {
	var names []string
	for _, facts := range profiles.All() {
		if has(facts) {
			names = append(names, facts.Name)
		}
	}
	return names
}

// exampleImage returns a tagged database image for the schema's examples.
func exampleImage() string {
	for _, facts := range profiles.All() {
		if facts.Topology.Image != "" {
			return facts.Topology.Image
		}
	}
	return "registry.example.com/database:v1"
}

func missingImageHint(database profiles.Profile) string {
	if name := profiles.ParseImage(database.Topology.Image).Repository; name != "" {
		return "set image: " + name + ":<version>"
	}
	return "set image to the registry, name and version of your " + database.Name + " image"
}

// defaultVoterCount returns the default number of voters for a survival goal, given the total number of replicas.
func (t *Topology) defaultVoterCount(goal Failure, total int) int {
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
