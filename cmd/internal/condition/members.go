package condition

import "fmt"

// Replace is a replica that can recover only as a new member.
type Replace struct {
	Replica string
	Why     string
	Next    string // the next step, with its command
}

// List reports a member list that is missing, or that allows bootstrapping or joining although no run needs that.
type List struct {
	What    string // a sentence that names the cluster
	Missing bool   // replicas cannot start without the list
}

// replacing reports whether a replica needs replacement, no membership change is incomplete, and quorum holds.
func (f Facts) replacing() bool {
	return len(f.Replace) > 0 && (f.Left == nil || !f.Left.Moves) && f.Certain.Available()
}

func sayReplace(f Facts) (what, next string) {
	first := f.Replace[0]
	text := first.Replica + " is down: " + first.Why
	if more := len(f.Replace) - 1; more > 0 {
		text += fmt.Sprintf("; %d more of the replicas may need replacement", more)
	}
	return text + "; the database " + tolerance(f.MayFail), first.Next
}

func sayList(f Facts) (what, next string) {
	if f.List.Missing {
		return f.List.What, "run `quorate apply` to recreate the ConfigMap"
	}
	return f.List.What, "run `quorate apply` to disable bootstrapping and joining in the member list"
}

func sayCorrupt(f Facts) (what, next string) {
	if what = "the database rejects writes: " + f.Corrupt.What; f.Run != nil {
		return what + "; a run is in progress", ""
	}
	return what, f.Corrupt.Next
}
