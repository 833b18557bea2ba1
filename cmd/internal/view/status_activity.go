package view

import (
	"slices"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/regions"
)

// activityByCommand lists the commands whose activity does not depend on their plan.
func activityByCommand() map[string]condition.Operation {
	return map[string]condition.Operation{
		"quorate drill run": condition.RunningDrill, "quorate destroy": condition.Uninstalling, "quorate restart": condition.Restarting,
		"quorate region evacuate": condition.Evacuating, "quorate region restore": condition.RestoringRegion,
		"quorate certs renew": condition.RenewingCertificates, "quorate certs rotate": condition.RenewingCertificates,
		"quorate replace": condition.Replacing, "quorate backup restore": condition.RestoringData,
		"quorate recover": condition.RestoringData,
	}
}

// resumeCommand returns only known commands, because the recorded command is untrusted. Once the topology matches a rollback's target, it
// suggests an apply, because another rollback would go further back.
func (s *Status) resumeCommand(r regions.KnownRun) string {
	switch command := r.Command; {
	case command == "quorate rollback" && s.DesiredDigest != "" && r.StatefulSetsDigest == s.DesiredDigest && !r.IsScaleOnlyRollback():
		return "quorate apply"
	case slices.Contains([]string{
		"quorate rollback", "quorate destroy", "quorate certs renew", "quorate certs rotate", "quorate finalize",
	}, command):
		return command
	case command == "quorate backup restore":
		return command + " FILE"
	case command == "quorate recover":
		return command + " --lost REGION,…"
	case command == "quorate drill run":
		return "quorate drill revert"
	}
	return "quorate apply"
}

// adjustResumeCommand corrects a command that would do less than the run intended, or undo it: the topology from before a multi-region
// expansion lacks the clusters that the run adds.
func (s *Status) adjustResumeCommand(next string, r regions.KnownRun, changes []regions.Change) string {
	others := func(c regions.Change) bool { return c.Kind != regions.ChangeReplaced }
	if r.Command == "quorate replace" && len(slices.DeleteFunc(slices.Clone(changes), others)) > 1 {
		return "quorate replace --all"
	}
	if slices.ContainsFunc(changes, func(c regions.Change) bool { return c.Kind == regions.ChangeRestoreUndone }) ||
		r.Command == "quorate backup restore" && s.Restore != nil && s.Restore.Undone && s.Restore.run == r.ID {
		return "quorate backup restore --undo" // a restore would replace the data that the undo has brought back
	}
	predatesExpansion := s.topology.Spec.Advertised != "" && slices.ContainsFunc(s.Clusters,
		func(c ClusterStatus) bool { return c.PendingRemoval })
	if next == "quorate apply" && predatesExpansion && r.StatefulSetsDigest != "" && r.StatefulSetsDigest != s.DesiredDigest {
		return "quorate apply -f FILE-OF-THAT-RUN"
	}
	return next
}

func inferRunActivity(f condition.Facts, command string, changes []regions.Change) (activity condition.Operation, where string) {
	for _, c := range changes {
		switch c.Kind {
		case regions.ChangeEvacuated, regions.ChangeRestored, regions.ChangeRestarted, regions.ChangeReplaced:
			where = c.Where
		case regions.ChangeDrilled:
			where = c.To
		default: // affects the whole deployment
		}
	}
	if activity, known := activityByCommand()[command]; known {
		return activity, where
	}
	for _, c := range changes {
		if c.IsScaleDown() {
			return condition.ScalingDown, ""
		}
		if activity, known := activityByChangeKind()[c.Kind]; known { // otherwise try the next change
			return activity, ""
		}
	}
	switch {
	case !f.Initialised:
		return condition.Installing, ""
	case len(changes) == 0 && f.Outdated > 0: // recorded by an older version
		return condition.Updating, ""
	case len(changes) == 0 && len(f.Missing) > 0:
		return condition.ScalingUp, ""
	}
	return condition.Applying, where
}

func activityByChangeKind() map[regions.ChangeKind]condition.Operation {
	return map[regions.ChangeKind]condition.Operation{
		regions.ChangeInstalled:    condition.Installing,
		regions.ChangeVersion:      condition.Updating,
		regions.ChangeResources:    condition.Updating,
		regions.ChangeQuota:        condition.Updating,
		regions.ChangeStorage:      condition.ChangingVolumes,
		regions.ChangePods:         condition.Updating,
		regions.ChangeReplicas:     condition.ScalingUp,
		regions.ChangeCertificates: condition.RenewingCertificates,
		regions.ChangeCARotated:    condition.RenewingCertificates,
	}
}
