package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// ProfileView describes a profile from a directory, as far as a reviewer of the plan needs it.
type ProfileView struct {
	Path   string `json:"path"` // spec.profile
	Digest string `json:"digest"`
	// ApproveIn are the clusters that do not record the digest. Planning ran none of the profile's commands there, but the run will.
	ApproveIn []string `json:"approve_in,omitempty"`
	// Changes has every command that one of those clusters has not approved. It also has the other values that differ from an
	// approved version.
	Changes []ProfileChange `json:"changes,omitempty"`
	// Missing are the optional capabilities that the profile lacks.
	Missing []MissingCapability `json:"missing,omitempty"`
}

// ProfileChange is one new, changed or removed value of a profile. Path and Value contain no control characters.
type ProfileChange struct {
	Action string `json:"action"`          // create | update | delete
	Path   string `json:"path"`            // such as hooks.healthCheck.tables[0].argv
	Value  string `json:"value,omitempty"` // the complete new value
}

// MissingCapability is an optional part of a profile, and what quorate does without it.
type MissingCapability struct {
	Key    string `json:"key"` // in profile.yaml
	Effect string `json:"effect"`
}

func (ps *planState) describeProfile(pending []*targetCluster) *ProfileView {
	profile := ps.Topology.ProfileSource
	approvals := lists.Map(pending, func(s *targetCluster) *regions.ProfileApproval { return s.state.Stored.Profile })
	return &ProfileView{
		Path: ps.Topology.Spec.Profile, Digest: profile.Digest,
		ApproveIn: lists.Map(pending, func(s *targetCluster) string { return s.name }),
		Changes:   diffProfile(profile.Entries, approvals), Missing: missingCapabilities(ps.Profile),
	}
}

// diffProfile compares a profile with the approval of each cluster, which is nil if there is none. A command is omitted only if every
// cluster has approved it, so that one cluster's state cannot hide a command that would run in another.
func diffProfile(entries []profiles.Entry, approvals []*regions.ProfileApproval) []ProfileChange {
	recorded := lists.Filter(approvals, func(a *regions.ProfileApproval) bool { return a != nil })
	previous := map[string]string{}
	for _, a := range recorded {
		maps.Copy(previous, a.Entries)
	}
	var out []ProfileChange
	for _, e := range entries {
		action := ActionCreate
		if _, existed := previous[e.Path]; existed {
			action = ActionUpdate
		}
		delete(previous, e.Path)
		switch {
		case slices.ContainsFunc(recorded, func(a *regions.ProfileApproval) bool {
			return a.Entries[e.Path] != e.AsRecorded(a.Entries[e.Path]).Hash()
		}):
			out = append(out, ProfileChange{action, e.Path, e.Value})
		case e.IsCommand && len(recorded) < len(approvals):
			out = append(out, ProfileChange{ActionCreate, e.Path, e.Value})
		}
	}
	for _, path := range slices.Sorted(maps.Keys(previous)) {
		out = append(out, ProfileChange{Action: ActionDelete, Path: texts.SafeValue(path)})
	}
	return out
}

func missingCapabilities(p profiles.Profile) []MissingCapability {
	var out []MissingCapability
	for _, c := range []struct {
		isPresent   bool
		key, effect string
	}{
		{p.Hooks.HealthCheck != nil, "hooks.healthCheck", "a replica counts as healthy once its pod is ready"},
		{p.Hooks.LeadershipTransfer.CanTransfer(), "hooks.leadershipTransfer.transfer", "restarting the leader causes an election"},
		{p.Members.List != nil, "members.list", "quorate does not verify that a new replica has joined"},
		{p.Members.CanRemove(), "members.preRemove", "removing voters is refused"},
		{p.Hooks.QuorumRead != nil, "hooks.quorumRead", "a drill needs --probe to measure downtime"},
		{p.Hooks.WriteAudit != nil, "hooks.writeAudit", "a drill cannot check for lost writes"},
		{p.Client != nil, "client", "`quorate client` is unavailable"},
		{len(p.Certificates.Issued) > 0, "certificates", "quorate issues no TLS certificates"},
	} {
		if !c.isPresent {
			out = append(out, MissingCapability{c.key, c.effect})
		}
	}
	return out
}
