// Package ownership decides whether a Terraform state may change a deployment. Each cluster records the owner's ID in its state
// ConfigMap, and a majority decides (docs/decisions/lock-and-state.md). Commands that make no claim are not restricted.
package ownership

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// The refusal codes.
const (
	CodeWrongOwner   = "wrong-owner"
	CodeOwnerUnknown = "owner-unknown"
)

// unreadable is the vote of a damaged record, or of one with another major version. It is not a valid ID.
const unreadable = "(unreadable)"

var idPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$`)

// IsValidID reports whether an owner ID is safe to store and print.
func IsValidID(id string) bool { return idPattern.MatchString(id) }

type record struct {
	FormatVersion string `json:"format_version"`
	ID            string `json:"id"`
}

// Encode returns the value of [regions.StateConfigMap.Owner] for an ID.
func Encode(id string) string {
	text, _ := json.Marshal(record{"1.0", id}) // strings can always be encoded
	return string(text)
}

// RecordedID returns the owner that one cluster records, or "" if it records none.
func RecordedID(state regions.StateConfigMap) string {
	var r record
	if state.Owner != "" && (json.Unmarshal([]byte(state.Owner), &r) != nil || !strings.HasPrefix(r.FormatVersion, "1.") ||
		!IsValidID(r.ID)) {
		return unreadable
	}
	return r.ID
}

// Clusters is the input of a decision.
type Clusters struct {
	Topology *regions.Topology
	// ExcludedRegions do not count towards the majority.
	ExcludedRegions []string
	// States are those of the reachable clusters.
	States []regions.ClusterState
}

// hasVote is false for a cluster in which nothing was applied yet, so that new regions cannot outvote the existing ones.
func hasVote(s regions.ClusterState) bool { return len(s.Stored.Clusters) > 0 || s.Stored.Owner != "" }

func namesOf(states []regions.ClusterState) []string {
	return lists.Map(states, func(s regions.ClusterState) string { return s.Cluster })
}

func (c Clusters) quorumWithout(clusters []string) regions.StateQuorum {
	return regions.NewStateQuorum(c.Topology, slices.Concat(clusters, planner.ClustersInRegions(c.Topology, c.ExcludedRegions)))
}

// hasMajorityFor reports whether a majority records one of the IDs. Unreachable clusters count against it.
func (c Clusters) hasMajorityFor(ids ...string) bool {
	voting := lists.Filter(c.States, hasVote)
	inFavour := lists.Filter(voting, func(s regions.ClusterState) bool { return slices.Contains(ids, RecordedID(s.Stored)) })
	quorum := c.quorumWithout(lists.Difference(namesOf(c.States), namesOf(voting)))
	if !quorum.IsMajority(regions.ClusterNames(c.Topology)) { // all the usual voters are new
		return 2*len(inFavour) > len(voting)
	}
	return quorum.IsMajority(namesOf(inFavour))
}

// Owner returns the ID that a majority records, or "" if there is none.
func (c Clusters) Owner() string {
	for _, id := range lists.SortedUnique(lists.Map(c.States, func(s regions.ClusterState) string { return RecordedID(s.Stored) })) {
		if IsValidID(id) && c.hasMajorityFor(id) {
			return id
		}
	}
	return ""
}

// IsInstalled reports whether a reachable cluster has anything that quorate applied and `quorate destroy` would delete.
func (c Clusters) IsInstalled() bool {
	return slices.ContainsFunc(c.States, func(s regions.ClusterState) bool {
		return hasVote(s) && (len(s.StatefulSets)+len(s.Pods)+len(s.Terminating) > 0 ||
			slices.ContainsFunc(s.Stored.Inventory, func(ref regions.ObjectRef) bool {
				// A destroy leaves the other entries in the inventory.
				return ref.Namespace == s.Namespace && ref.Kind != "StatefulSet" && ref.Kind != "PersistentVolumeClaim"
			}))
	})
}

// Claim is a command's statement of the owner on whose behalf it acts.
type Claim struct {
	// ID is empty for a Terraform state that predates owner IDs. It then matches only a deployment without an owner.
	ID string
	// Replaces lists the other owners that are acceptable. An empty string stands for no owner.
	Replaces []string
	// MustBeRecorded means that the state already has a deployment, so empty clusters are the wrong ones.
	MustBeRecorded bool
}

// Check returns why the claimant must not change the deployment, or nil. A deployment that is not installed accepts every claim, so that
// a new Terraform state can reinstall it after a destroy, unless the claim must be recorded.
func (claim Claim) Check(c Clusters) *planner.Refusal {
	isEmpty := !c.IsInstalled() && c.quorumWithout(nil).IsMajority(namesOf(c.States))
	if c.hasMajorityFor(append([]string{claim.ID}, claim.Replaces...)...) || isEmpty && !claim.MustBeRecorded {
		return nil
	}
	const (
		verify  = "check that the workspace, topology and kubeconfig belong together: these may be another environment's clusters. "
		reclaim = "run `terraform apply -replace=module.NAME.terraform_data.claim`"
		move    = "To manage the deployment in these clusters, and stop managing any previous one, " + reclaim
	)
	name := c.Topology.Metadata.Name
	if isEmpty {
		return &planner.Refusal{
			Code: CodeWrongOwner, Hint: verify + move,
			Message: "these clusters have no record that this Terraform state installed deployment " + name,
		}
	}
	if owner := c.Owner(); owner != "" {
		return &planner.Refusal{
			Code: CodeWrongOwner, Message: fmt.Sprintf("deployment %s belongs to another Terraform state (owner ID %s)", name, owner),
			Hint: verify + "To transfer a deployment between states, see `quorate explain guides/terraform#ownership`",
		}
	}
	if c.hasMajorityFor("") {
		return &planner.Refusal{
			Code: CodeWrongOwner, Hint: verify + move,
			Message: "deployment " + name + " has no owner ID, so it may not be the one that this Terraform state manages",
		}
	}
	return &planner.Refusal{
		Code: CodeOwnerUnknown, Message: "no majority of clusters agrees on the owner of deployment " + name + ": " + c.describeVotes(),
		Hint: "re-run the command when all clusters are reachable. If they disagree, remove the key owner.json from ConfigMap " +
			regions.StateConfigMapName(name) + " wherever it differs from the owning state's output owner_id, and " + reclaim,
	}
}

func (c Clusters) describeVotes() string {
	return strings.Join(lists.Map(regions.ClusterNames(c.Topology), func(name string) string {
		at := slices.Index(namesOf(c.States), name)
		switch {
		case at < 0:
			return name + " is unreachable"
		case c.States[at].Stored.Owner == "":
			return name + " records none"
		}
		return name + " records " + RecordedID(c.States[at].Stored)
	}), ", ")
}
