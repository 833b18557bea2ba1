package condition

// ProblemWithHint describes a problem and the next step that fixes it.
type ProblemWithHint struct{ Summary, Next string }

// VolumeMismatch reports PVCs or volume claim templates that differ from the topology.
type VolumeMismatch struct {
	ProblemWithHint
	// LowPriority is set if no volume is too small. Such a mismatch can persist, and must not hide high disk usage.
	LowPriority bool
}

func describeNoSpace(f Facts) (summary, next string) {
	if f.ActiveRun != nil {
		return f.NoSpace.Summary + "; a run is in progress", ""
	}
	return f.NoSpace.Summary, f.NoSpace.Next
}

func describeVolumeMismatch(f Facts) (summary, next string) {
	return f.formatReadyCount() + ", but " + f.Volumes.Summary, f.Volumes.Next
}

func describeHighDiskUsage(f Facts) (summary, next string) {
	return f.formatReadyCount() + ", but " + f.HighUsage.Summary, f.HighUsage.Next
}

// hasIncompleteVolumeChange reports whether an incomplete run left volumes that differ from the topology.
func (f Facts) hasIncompleteVolumeChange() bool {
	return f.Volumes != nil && f.IncompleteRun != nil && !f.IncompleteRun.ChangesMembership &&
		(f.IncompleteRun.Operation == ChangingVolumes || f.IncompleteRun.Operation == Replacing)
}
