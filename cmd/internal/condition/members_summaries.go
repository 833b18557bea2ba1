package condition

import "fmt"

// ReplacementCandidate is a replica that can recover only as a new member.
type ReplacementCandidate struct {
	Replica string
	Reason  string
	Next    string // the next step, with its command
}

// MemberListProblem reports a member list that is missing, or that allows bootstrapping or joining although no run needs that.
type MemberListProblem struct {
	Summary string // a sentence that names the cluster
	Missing bool   // replicas cannot start without the list
}

// canReplaceReplica reports whether a replica needs replacement, no membership change is incomplete, and quorum holds.
func (f Facts) canReplaceReplica() bool {
	return len(f.NeedReplacement) > 0 && (f.IncompleteRun == nil || !f.IncompleteRun.ChangesMembership) && f.BestCaseTolerance.HasQuorum()
}

func describeNeedsReplacement(f Facts) (summary, next string) {
	first := f.NeedReplacement[0]
	text := first.Replica + " is down: " + first.Reason
	if more := len(f.NeedReplacement) - 1; more > 0 {
		text += fmt.Sprintf("; %d more of the replicas may need replacement", more)
	}
	return text + "; the database " + f.formatFaultTolerance(), first.Next
}

func describeMemberListProblem(f Facts) (summary, next string) {
	if f.MemberList.Missing {
		return f.MemberList.Summary, "run `quorate apply` to recreate the ConfigMap"
	}
	return f.MemberList.Summary, "run `quorate apply` to disable bootstrapping and joining in the member list"
}

func describeCorruption(f Facts) (summary, next string) {
	if summary = "the database rejects writes: " + f.Corrupt.Summary; f.ActiveRun != nil {
		return summary + "; a run is in progress", ""
	}
	return summary, f.Corrupt.Next
}
