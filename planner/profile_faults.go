package planner

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// checkProfileFaults refuses to approve a command that cannot work. A fault that a cluster has already approved becomes a note, so that
// such a deployment stays operable. So does any fault in a rollback or recovery.
func checkProfileFaults(ps *planState, b *planBuilder) {
	if !ps.CheckManifests {
		return
	}
	profile := ps.Topology.ProfileSource
	for i, f := range profile.Faults {
		text := texts.SafeLine(fmt.Sprintf("%s: %s: %s", profile.FaultLocations[i], f.Path, f.Message))
		isApproved := slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
			return approvesFault(s.Stored.Profile, profile, f)
		})
		if f.Certain && !isApproved && !ps.IsRollback && !ps.restoring {
			b.addRefusal(Refusal{Code: f.Code, Message: text, Hint: f.Hint})
		} else {
			b.addNote(fmt.Sprintf("%s; %s [%s]", text, f.Hint, f.Code))
		}
	}
}

var listIndexPattern = regexp.MustCompile(`\[\d+\]`)

// approvesFault reports whether an approval, which may be nil, has the same values for the keys that cause a fault. A list element, such
// as a health table, may have had another index.
func approvesFault(approval *regions.ProfileApproval, profile *profiles.Source, f profiles.Fault) bool {
	if approval == nil || approval.Approves(profile) {
		return approval != nil
	}
	inputs := lists.Filter(profile.Entries, func(e profiles.Entry) bool {
		return slices.ContainsFunc(f.Inputs, func(key string) bool {
			return strings.HasPrefix(e.Path+".", key+".") || strings.HasPrefix(e.Path, key+"[")
		})
	})
	indexes := lists.SortedUnique(lists.Map(slices.Collect(maps.Keys(approval.Entries)), listIndexPattern.FindString))
	return slices.ContainsFunc(indexes, func(index string) bool {
		return !slices.ContainsFunc(inputs, func(e profiles.Entry) bool {
			e.Path = listIndexPattern.ReplaceAllLiteralString(e.Path, index)
			return approval.Entries[e.Path] != e.Hash()
		})
	})
}
