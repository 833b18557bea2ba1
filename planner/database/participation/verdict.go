package participation

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// commitCopies is how many replicas a commit needs in a database with hooks.acknowledgements: the leader and one follower.
const commitCopies = 2

// Verdict says whether the database needs some replicas. Reason is set unless Needed is No.
type Verdict struct {
	Needed Answer
	Reason string
	// Lacking are the other replicas whose recovery could change the verdict.
	Lacking []regions.ReplicaID
}

// With returns the view after some replicas have recovered. If no quorum works, they wait for one like the other running voters, and all
// of them vote once they are enough.
func (v View) With(recovered ...regions.ReplicaID) View {
	if len(v.selectIDs(votesWithout(nil))) == 0 {
		v = v.edited(recovered, func(r *replica) { *r = replica{votes: No, awaitsQuorum: true} })
		isRunning := func(_ regions.ReplicaID, r replica) bool { return r.awaitsQuorum }
		if len(recovered) == 0 || !v.hasQuorumOf(isRunning) {
			return v
		}
		recovered = v.selectIDs(isRunning)
	}
	return v.edited(recovered, func(r *replica) {
		*r = replica{votes: Yes, commits: Yes, isCurrent: true, isLeader: r.isLeader, mayLackData: r.mayLackData}
	})
}

// Doubting returns a view that does not rely on some replicas, which may stop at any moment.
func (v View) Doubting(ids ...regions.ReplicaID) View {
	return v.edited(ids, func(r *replica) {
		if r.isCurrent = false; r.votes == Yes {
			r.votes, r.problem = Unknown, "it is about to restart"
		}
	})
}

// WithoutSubstitutes returns a view in which some followers cannot take over the acknowledgements of another.
func (v View) WithoutSubstitutes(ids ...regions.ReplicaID) View {
	return v.edited(ids, func(r *replica) { r.isCurrent = r.isCurrent && r.isLeader })
}

func (v View) edited(ids []regions.ReplicaID, edit func(*replica)) View {
	v.replicas = maps.Clone(v.replicas)
	for _, id := range ids {
		if r, isMember := v.replicas[id]; isMember {
			edit(&r)
			v.replicas[id] = r
		}
	}
	return v
}

// selectIDs returns the members that match, sorted.
func (v View) selectIDs(matches func(regions.ReplicaID, replica) bool) []regions.ReplicaID {
	return lists.Filter(slices.SortedFunc(maps.Keys(v.replicas), regions.ReplicaID.Compare), func(id regions.ReplicaID) bool {
		return matches(id, v.replicas[id])
	})
}

// hasQuorumOf reports whether the members that match form a quorum. Without a quorum model, that is a majority.
func (v View) hasQuorumOf(matches func(regions.ReplicaID, replica) bool) bool {
	down := map[regions.ReplicaID]bool{}
	for id, r := range v.replicas {
		if !matches(id, r) {
			down[id] = true
		}
	}
	if v.layout.Model == regions.ModelNone {
		return 2*len(down) < len(v.replicas)
	}
	return v.layout.FaultTolerance(down).HasQuorum()
}

func votesWithout(targets []regions.ReplicaID) func(regions.ReplicaID, replica) bool {
	return func(id regions.ReplicaID, r replica) bool { return r.votes == Yes && !slices.Contains(targets, id) }
}

// HasQuorum reports whether a quorum of voters is known to work, and MayHaveQuorum whether that cannot be ruled out.
func (v View) HasQuorum() bool { return v.hasQuorumOf(votesWithout(nil)) }

// MayHaveQuorum is described at HasQuorum.
func (v View) MayHaveQuorum() bool {
	return v.hasQuorumOf(func(_ regions.ReplicaID, r replica) bool { return r.votes != No })
}

// Weight ranks a replica by what it contributes. It is 0 if the replica is known to contribute nothing, and highest for the leader.
func (v View) Weight(id regions.ReplicaID) int {
	r, isMember := v.replicas[id]
	if !isMember {
		return 0
	}
	weights := map[Answer]int{Unknown: 1, Yes: 2}
	switch {
	case r.isLeader:
		return 3 * weights[Yes]
	case v.countsCommits && r.lags:
		return weights[r.votes] + weights[Unknown]
	case v.countsCommits:
		return weights[r.votes] + weights[r.commits]
	}
	return weights[r.votes]
}

// JudgeStop reports whether stopping the targets would break a quorum that works now. It counts votes and acknowledgements separately.
func (v View) JudgeStop(targets []regions.ReplicaID) Verdict {
	votes, commits := v.judgeVotes(targets), v.judgeCommits(targets)
	if votes.Needed == No || commits.Needed == Yes {
		return commits
	}
	return votes
}

func (v View) judgeVotes(targets []regions.ReplicaID) Verdict {
	voting := v.selectIDs(func(id regions.ReplicaID, r replica) bool { return slices.Contains(targets, id) && r.votes != No })
	works := len(v.selectIDs(votesWithout(nil))) > 0
	// A database with many ranges may serve some of them while others have no quorum.
	isLost := !v.MayHaveQuorum() && (v.layout.Model != regions.ModelRanges || !works)
	if v.layout.Model == regions.ModelNone || len(voting) == 0 || isLost {
		return Verdict{Needed: No}
	}
	if v.hasQuorumOf(votesWithout(targets)) {
		return v.judgeWithoutEmptyReplicas(targets, "a quorum may depend on its vote")
	}
	lacking := v.selectIDs(func(id regions.ReplicaID, r replica) bool { return !slices.Contains(targets, id) && r.votes != Yes })
	if !works {
		return Verdict{Unknown, "a quorum may depend on its vote" + v.describeProblems(slices.Concat(voting, lacking)), lacking}
	}
	return Verdict{Yes, "the quorum needs its vote" + describeLacking(lacking, "to vote") + v.describeProblems(lacking), lacking}
}

// judgeWithoutEmptyReplicas is for targets whose loss leaves a quorum of replicas. That quorum must not need one that may lack its data.
func (v View) judgeWithoutEmptyReplicas(targets []regions.ReplicaID, risk string) Verdict {
	v.layout.Members, v.replicas = slices.Concat(v.layout.Members, v.vanished), maps.Clone(v.replicas)
	for _, m := range v.vanished {
		v.replicas[m.ID] = replica{votes: No, mayLackData: "no longer exists: decommission its member with `quorate client`"}
	}
	empty := v.selectIDs(func(id regions.ReplicaID, r replica) bool {
		return r.mayLackData != "" && !slices.Contains(targets, id)
	})
	if len(empty) == 0 || v.hasQuorumOf(votesWithout(slices.Concat(targets, empty))) {
		return Verdict{Needed: No}
	}
	causes := lists.Map(empty, func(id regions.ReplicaID) string {
		return id.String() + " " + texts.SafeLine(v.replicas[id].mayLackData)
	})
	return Verdict{Unknown, risk + ", because other replicas may lack their data (" + strings.Join(causes, "; ") + ")", empty}
}

func (v View) judgeCommits(targets []regions.ReplicaID) Verdict {
	able := v.selectIDs(func(_ regions.ReplicaID, r replica) bool { return r.commits != No })
	if !v.countsCommits || len(able) < commitCopies {
		return Verdict{Needed: No}
	}
	isAffected := func(id regions.ReplicaID) bool {
		// Without a quorum of voters, a leader may keep its role only while it reaches every other replica.
		return slices.Contains(able, id) || !v.MayHaveQuorum() && !v.replicas[id].isStopped
	}
	// Commits would wait for a lagging follower to catch up, so it can only take over from one that lags too.
	allLag := !slices.ContainsFunc(targets, func(id regions.ReplicaID) bool { return !v.replicas[id].lags })
	others := v.selectIDs(func(id regions.ReplicaID, _ replica) bool { return !slices.Contains(targets, id) })
	current := lists.Filter(others, func(id regions.ReplicaID) bool { return v.replicas[id].isCurrent && (allLag || !v.replicas[id].lags) })
	lacking := lists.Difference(others, current)
	switch {
	case !slices.ContainsFunc(targets, isAffected), len(current) >= commitCopies:
		return Verdict{Needed: No}
	case len(v.leaders()) == 0:
		return Verdict{Unknown, "commits may depend on it" + v.describeProblems(able), lacking}
	}
	cause := describeLacking(lacking, "to vote and acknowledge commits") + v.describeProblems(lacking)
	return Verdict{Yes, "commits need it" + cause, lacking}
}

func (v View) leaders() []regions.ReplicaID {
	return v.selectIDs(func(_ regions.ReplicaID, r replica) bool { return r.isLeader })
}

// JudgeVolumes reports whether the targets' volumes may have acknowledged writes that no other replica has. Needed is never Yes, because
// only the opposite can be shown. Without targets, it judges a volume that no replica uses.
func (v View) JudgeVolumes(targets []regions.ReplicaID) Verdict {
	const risk = "no other replica is known to have every acknowledged write"
	if v.hasCompleteCopyWithout(targets) {
		return v.judgeWithoutEmptyReplicas(targets, risk)
	}
	lacking := v.selectIDs(func(id regions.ReplicaID, r replica) bool {
		return !slices.Contains(targets, id) && (r.votes != Yes || v.countsCommits && !r.isCurrent)
	})
	return Verdict{Unknown, risk + v.describeProblems(lacking), lacking}
}

func (v View) hasCompleteCopyWithout(targets []regions.ReplicaID) bool {
	switch leaders := v.leaders(); {
	case v.countsCommits && len(leaders) != 1:
		return false
	case v.countsCommits && slices.Contains(targets, leaders[0]): // any follower may have acknowledged the latest commit
		followers := v.selectIDs(func(_ regions.ReplicaID, r replica) bool { return r.commits == Yes && !r.isLeader })
		return len(followers) > 0 && !slices.ContainsFunc(followers, func(id regions.ReplicaID) bool {
			return !v.replicas[id].isCurrent || v.replicas[id].lags
		})
	case v.countsCommits:
		return v.replicas[leaders[0]].isCurrent
	case v.layout.Model == regions.ModelQuorumGroup:
		return len(v.selectIDs(votesWithout(targets))) > 0
	}
	return v.hasQuorumOf(votesWithout(targets))
}

func describeLacking(ids []regions.ReplicaID, what string) string {
	if len(ids) == 0 {
		return ""
	}
	return ", because " + strings.Join(lists.Map(ids, regions.ReplicaID.String), ", ") + " cannot be shown " + what
}

// describeProblems quotes the first failed query of the replicas.
func (v View) describeProblems(ids []regions.ReplicaID) string {
	return cmp.Or(lists.Map(ids, func(id regions.ReplicaID) string {
		if r := v.replicas[id]; r.problem != "" && (r.votes == Unknown || v.countsCommits && r.commits == Unknown) {
			return " (" + id.String() + ": " + texts.SafeLine(r.problem) + ")"
		}
		return ""
	})...)
}
