package condition

import "quorate.dev/quorate/regions"

// Code is the machine-readable state of a deployment. New codes may be added, but existing codes never change their meaning.
type Code string

// The state codes. A run in progress uses its [Operation] as the code.
const (
	WrongCluster Code = "wrong-cluster"
	Unknown      Code = "unknown"
	NotInstalled Code = "not-installed"
	Corrupt      Code = "corrupt"
	NoQuorum     Code = "no-quorum"
	DataGoes     Code = "data-goes"
	NoSpace      Code = "no-space"
	Exposed      Code = "exposed"
	SilentOnes   Code = "silent"
	Certificates Code = "certificates"
	Unfinished   Code = "unfinished"
	ToReplace    Code = "to-replace"
	MemberList   Code = "member-list"
	ReplicasDown Code = "replicas-down"
	EvacuatedOne Code = "evacuated"
	Attention    Code = "attention"
	OtherVolumes Code = "volumes"
	Filling      Code = "filling"
	UpgradeOpen  Code = "upgrade-open"
	Paused       Code = "paused"
	Outdated     Code = "outdated"
	Unseen       Code = "unseen"
	Well         Code = "well"
)

// Tone says how serious a state is.
type Tone int

// The severities, in increasing order.
const (
	Good Tone = iota
	Fair
	Bad
)

type state struct {
	code Code
	tone Tone
	is   func(Facts) bool
	// say returns the summary and the next step, if there is one.
	say func(Facts) (what, next string)
}

// states lists the states, most important first: actual or imminent unavailability, reduced fault tolerance, runs in progress, incomplete
// runs, and finally problems that are not urgent.
func states() []state {
	return []state{
		{WrongCluster, Bad, func(f Facts) bool { return f.Wrong != "" }, sayWrong},
		{Unknown, Bad, func(f Facts) bool { return f.Answering == 0 }, sayUnknown},
		{NotInstalled, Fair, func(f Facts) bool { return f.Nothing && f.Run == nil }, sayNotInstalled},
		{Code(Removing), Fair, func(f Facts) bool { return f.runs(Removing) }, sayRun},
		{Corrupt, Bad, func(f Facts) bool { return f.Corrupt != nil }, sayCorrupt}, // no pod is ready despite quorum
		{NoQuorum, Bad, func(f Facts) bool { return f.HasData && !f.Certain.Available() && !f.runs(Installing) }, sayNoQuorum},
		{DataGoes, Bad, func(f Facts) bool { return f.Lost != "" }, sayDataGoes},
		{NoSpace, Bad, func(f Facts) bool { return f.NoSpace != nil }, sayNoSpace},
		{Exposed, Bad, Facts.exposed, sayExposed},
		{SilentOnes, Bad, func(f Facts) bool { return len(f.Silent) > 0 }, saySilent},
		{Certificates, Bad, func(f Facts) bool { return f.Ended != "" }, func(f Facts) (string, string) { return f.Ended, "" }},
		{"", Fair, func(f Facts) bool { return f.Run != nil }, sayRun}, // the code is the run's operation
		{ToReplace, Bad, Facts.replacing, sayReplace},
		{Unfinished, Fair, func(f Facts) bool { return f.Left != nil }, sayLeft},
		{MemberList, Bad, func(f Facts) bool { return f.List != nil }, sayList},
		{ReplicasDown, Fair, func(f Facts) bool { return len(f.Down) > 0 }, sayDown},
		{EvacuatedOne, Fair, func(f Facts) bool { return len(f.Evacuated) > 0 }, sayEvacuated},
		{Attention, Fair, func(f Facts) bool { return f.Other != "" }, sayOther},
		{OtherVolumes, Fair, func(f Facts) bool { return f.Volumes != nil && !f.Volumes.Waits }, sayVolumes},
		{Filling, Fair, func(f Facts) bool { return f.Filling != nil }, sayFilling},
		{Certificates, Fair, func(f Facts) bool { return f.Ending != "" }, func(f Facts) (string, string) { return f.Ending, "" }},
		{UpgradeOpen, Fair, func(f Facts) bool { return f.Open != "" }, func(f Facts) (string, string) { return f.Open, "" }},
		{Paused, Fair, func(f Facts) bool { return f.Paused != "" }, sayPaused},
		{Outdated, Fair, func(f Facts) bool { return f.Outdated+len(f.Missing) > 0 || f.Ready < f.Wanted }, sayOutdated},
		{OtherVolumes, Fair, func(f Facts) bool { return f.Volumes != nil }, sayVolumes},
		{Unseen, Fair, func(f Facts) bool { return f.NotLookedAt != "" }, sayUnseen},
		{Well, Good, func(Facts) bool { return true }, sayWell},
	}
}

// Codes lists all codes, most important first.
func Codes() []Code {
	var out []Code
	for _, s := range states() {
		if s.code != "" {
			out = append(out, s.code)
			continue
		}
		for _, w := range []Work{
			Installing, Updating, Adding, Shrinking, Replacing, Resizing, Restarting, Renewing, Evacuating, Restoring, Drilling, Changing,
		} {
			out = append(out, Code(w))
		}
	}
	return out
}

// Of returns the deployment's most important state.
func Of(f Facts) (Code, Tone) {
	s := f.state()
	if s.code == "" {
		return Code(f.Run.Work), s.tone
	}
	return s.code, s.tone
}

// Say returns a one-sentence summary that starts with the status label, and the next step, which may be empty.
func Say(f Facts) (summary, next string) {
	what, next := f.state().say(f)
	if next != "" {
		next = regions.OneLine("Next: " + next + ".")
	}
	return regions.OneLine(Word(Of(f)) + ": " + what + "."), next
}

func (f Facts) state() state {
	for _, s := range states() {
		if s.is(f) {
			return s
		}
	}
	return state{}
}

// runs reports whether a run with one of these operations is in progress.
func (f Facts) runs(work ...Work) bool {
	for _, w := range work {
		if f.Run != nil && f.Run.Work == w {
			return true
		}
	}
	return false
}

// exposed reports whether the fault tolerance is below the current survival goal. During a run the whileUpdating goal applies, and an
// evacuated region alone is not a violation.
func (f Facts) exposed() bool {
	promise := f.Promise
	switch {
	case !f.HasData, f.runs(Installing):
		return false
	case f.runs(Evacuating, Restoring, Drilling, Replacing), f.Run != nil && len(f.Evacuated) > 0:
		return false // a higher-priority state checks quorum
	case f.Run != nil:
		promise = f.WhileUpdating
	case len(f.Evacuated) > 0 && len(f.Down)+len(f.Missing) == 0:
		return false
	}
	return promise != regions.FailureNone && promise != "" && !f.Certain.Survives[promise]
}
