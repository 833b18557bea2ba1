package regions

import (
	"strings"

	"quorate.dev/quorate/kustomize/profiles"
)

// database returns what the topology's profile knows about its database. It is zero if there is no such profile.
func (t *Topology) database() profiles.Facts {
	facts, _ := profiles.Of(t.Spec.Profile)
	return facts
}

// profilesWith returns the names of the profiles for which the condition is true, sorted by name.
func profilesWith(has func(profiles.Facts) bool) []string {
	var names []string
	for _, facts := range profiles.All() {
		if has(facts) {
			names = append(names, facts.Name)
		}
	}
	return names
}

// exampleImage returns the image of some database, with its tag.
func exampleImage() string {
	for _, facts := range profiles.All() {
		if facts.Topology.Image != "" {
			return facts.Topology.Image
		}
	}
	return "registry.example.com/database:v1"
}

// imageHint says how to write the image of a profile's database.
func imageHint(database profiles.Facts) string {
	if name, _, ok := strings.Cut(database.Topology.Image, ":"); ok {
		return "set image: " + name + ":<version>"
	}
	return "set image to the registry, name and version of your " + database.Name + " image"
}

// votersFor returns the number of voters that a promise needs by default, if there are total replicas.
func (t *Topology) votersFor(promise Failure, total int) int {
	if t.Spec.Survive.Model == ModelQuorumGroup {
		return total
	}
	voters := t.database().DefaultVoters
	if promise != FailureNone {
		return voters[string(promise)]
	}
	if fewest := voters[string(FailureNode)]; total >= fewest {
		return fewest
	}
	return 1
}

// ChecksData reports whether the replicas of a profile's database can compare their data with one another (spec.dataChecks).
func ChecksData(profile string) bool {
	facts, _ := profiles.Of(profile)
	return facts.Topology.DataChecks
}

// StartsWithList reports whether the replicas of a profile's database start with a list of all members (spec.membership).
func StartsWithList(profile string) bool {
	facts, _ := profiles.Of(profile)
	return facts.Members.ListedIn != ""
}
