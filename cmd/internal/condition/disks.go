package condition

// Advice describes a problem and the next step that fixes it.
type Advice struct{ What, Next string }

// Volumes reports PVCs or volume claim templates that differ from the topology.
type Volumes struct {
	Advice
	// Waits is set if no volume is too small. Such a mismatch can persist, and must not hide high disk usage.
	Waits bool
}

func sayNoSpace(f Facts) (what, next string) {
	if f.Run != nil {
		return f.NoSpace.What + "; a run is in progress", ""
	}
	return f.NoSpace.What, f.NoSpace.Next
}

func sayVolumes(f Facts) (what, next string) {
	return f.ready() + ", but " + f.Volumes.What, f.Volumes.Next
}

func sayFilling(f Facts) (what, next string) {
	return f.ready() + ", but " + f.Filling.What, f.Filling.Next
}

// leftVolumes reports whether an incomplete run left volumes that differ from the topology.
func (f Facts) leftVolumes() bool {
	return f.Volumes != nil && f.Left != nil && !f.Left.Moves && (f.Left.Work == Resizing || f.Left.Work == Replacing)
}
