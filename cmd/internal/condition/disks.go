package condition

// Advice is something that is not well, and what helps, with its command.
type Advice struct{ What, Next string }

// Volumes are volumes, or templates of them, that are not as the topology says.
type Volumes struct {
	Advice
	// Waits: none is too small. That can stay so for long, and must not hide a disk that fills up.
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

// leftVolumes reports whether a run that ended early has yet to bring volumes to what the topology says.
func (f Facts) leftVolumes() bool {
	return f.Volumes != nil && f.Left != nil && !f.Left.Moves && (f.Left.Work == Resizing || f.Left.Work == Replacing)
}
