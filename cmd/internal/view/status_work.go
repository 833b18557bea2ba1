package view

import (
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/regions"
)

// commands lists the commands whose activity does not depend on their plan.
func commands() map[string]condition.Work {
	return map[string]condition.Work{
		"quorate drill run": condition.Drilling, "quorate destroy": condition.Removing, "quorate restart": condition.Restarting,
		"quorate region evacuate": condition.Evacuating, "quorate region restore": condition.Restoring,
		"quorate certs renew": condition.Renewing, "quorate certs rotate": condition.Renewing, "quorate replace": condition.Replacing,
	}
}

// continues returns only known commands, because the recorded command is untrusted. Once the topology matches a rollback's target, it
// suggests an apply, because another rollback would go further back.
func (s *Status) continues(r regions.KnownRun) string {
	switch command := r.Command; {
	case command == "quorate rollback" && s.Wanted != "" && r.Sets == s.Wanted && !r.OnlyResizesBack():
		return "quorate apply"
	case slices.Contains([]string{
		"quorate rollback", "quorate destroy", "quorate certs renew", "quorate certs rotate", "quorate finalize",
	}, command):
		return command
	case command == "quorate drill run":
		return "quorate drill revert"
	}
	return "quorate apply"
}

// asBegun corrects a command that would do less than the run intended, or undo it: the topology from before a multi-region expansion
// lacks the clusters that the run adds.
func (s *Status) asBegun(next string, r regions.KnownRun, changes []regions.Change) string {
	others := func(c regions.Change) bool { return c.Kind != regions.ChangeReplaced }
	if r.Command == "quorate replace" && len(slices.DeleteFunc(slices.Clone(changes), others)) > 1 {
		return "quorate replace --all"
	}
	former := s.topology.Spec.Advertised != "" && slices.ContainsFunc(s.Clusters, func(c ClusterStatus) bool { return c.Leaves })
	if next == "quorate apply" && former && r.Sets != "" && r.Sets != s.Wanted {
		return "quorate apply -f FILE-OF-THAT-RUN"
	}
	return next
}

// planning matches the suggested commands that plan from a topology file.
var planning = regexp.MustCompile("`quorate (apply|plan|replace|rollback)[^`]*")

// withFile adds -f to the planning commands in a sentence.
func (s *Status) withFile(sentence string) string {
	return planning.ReplaceAllStringFunc(sentence, func(command string) string {
		if s.File == "" || strings.Contains(command, " -f ") {
			return command
		}
		return command + " -f " + regions.InLine(s.File)
	})
}

func work(f condition.Facts, command string, changes []regions.Change) (what condition.Work, where string) {
	for _, c := range changes {
		switch c.Kind {
		case regions.ChangeEvacuated, regions.ChangeRestored, regions.ChangeRestarted, regions.ChangeReplaced:
			where = c.Where
		case regions.ChangeDrilled:
			where = c.To
		default: // affects the whole deployment
		}
	}
	if what, known := commands()[command]; known {
		return what, where
	}
	for _, c := range changes {
		if c.Shrinks() {
			return condition.Shrinking, ""
		}
		if what, known := byChange()[c.Kind]; known { // otherwise try the next change
			return what, ""
		}
	}
	switch {
	case !f.HasData:
		return condition.Installing, ""
	case len(changes) == 0 && f.Outdated > 0: // recorded by an older version
		return condition.Updating, ""
	case len(changes) == 0 && len(f.Missing) > 0:
		return condition.Adding, ""
	}
	return condition.Changing, where
}

func byChange() map[regions.ChangeKind]condition.Work {
	return map[regions.ChangeKind]condition.Work{
		regions.ChangeInstalled:    condition.Installing,
		regions.ChangeVersion:      condition.Updating,
		regions.ChangeResources:    condition.Updating,
		regions.ChangeQuota:        condition.Updating,
		regions.ChangeStorage:      condition.Resizing,
		regions.ChangePods:         condition.Updating,
		regions.ChangeReplicas:     condition.Adding,
		regions.ChangeCertificates: condition.Renewing,
		regions.ChangeAuthority:    condition.Renewing,
	}
}
