package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// VolumeStatus is a volume that is not as the topology says.
type VolumeStatus struct {
	ID          regions.ReplicaID `json:"id"`
	Claim       string            `json:"claim"`
	Fit         regions.Fit       `json:"fit"`
	Size        string            `json:"size,omitempty"` // of its file system
	Asks        string            `json:"asks"`           // the size in its claim
	Wanted      string            `json:"wanted"`
	Class       string            `json:"class,omitempty"`
	WantedClass string            `json:"wanted_class,omitempty"`
	// Stage is how far it has grown, and Answer what its driver said.
	Stage  regions.ResizeStage `json:"stage,omitempty"`
	Answer string              `json:"answer,omitempty"`
	// Command is the next one to give about it.
	Command string `json:"command"`
	next    string // that in a sentence
	stuck   bool   // it has stopped growing
}

// CompareVolumes finds the volumes and the StatefulSets whose size or class is not that of the built objects, given by cluster.
func (s *Status) CompareVolumes(desired map[string][]map[string]any) {
	for _, c := range s.Clusters {
		at := slices.IndexFunc(s.states, func(state regions.ClusterState) bool { return state.Cluster == c.Name })
		if at < 0 || c.Leaves || c.Evacuation != nil {
			continue
		}
		for i, p := range c.Pools {
			for _, object := range desired[c.Name] {
				if ref := planner.RefOf(object); ref.Is("StatefulSet") && ref.Name == p.Name {
					shelf{s}.compare(s.states[at], &c.Pools[i], object)
				}
			}
		}
	}
}

// shelf is the part of a status that is about volumes that are not as the topology says.
type shelf struct{ s *Status }

func (f shelf) compare(state regions.ClusterState, p *PoolStatus, desired map[string]any) {
	set, wanted := planner.FindSet(state, p.Name), regions.VolumesOf(desired)
	p.OtherVolumes = set != nil && planner.OtherVolumes(*set, desired)
	for _, v := range regions.VolumesIn(state, p.Name, p.Want, wanted) {
		if v.Fit() == "" {
			continue
		}
		out := VolumeStatus{
			ID: v.Replica, Claim: v.Claim.Name, Fit: v.Fit(), Size: v.Claim.Capacity, Asks: v.Claim.Size, Wanted: v.Want.Size,
			Class: v.Claim.Class, WantedClass: v.Want.Class, Stage: v.Claim.Resize.Stage, Answer: v.Claim.Resize.Answer,
		}
		if remade := set != nil && !p.OtherVolumes; out.Fit == regions.TooSmall {
			f.grow(&out, v, remade, planner.NeedsRemount(f.s.topology, state, v, f.s.Time))
		} else {
			f.move(&out, remade)
		}
		f.s.Volumes = append(f.s.Volumes, out)
	}
}

// grow says what helps a volume that is too small. remade: its StatefulSet has the templates of the topology.
func (f shelf) grow(out *VolumeStatus, v regions.Volume, remade, needsRemount bool) {
	resize := v.Claim.Resize
	out.Command, out.next = "quorate apply", "`quorate apply` goes on"
	switch {
	case needsRemount:
		out.Command, out.stuck = "quorate apply --restart-to-grow", true
		out.next = "`" + out.Command + "` goes on, and restarts one replica at a time"
	case !v.Asked() && remade:
		out.next = "`quorate apply` enlarges what can grow, and `quorate replace --all` moves the other replicas to new disks"
	case !v.Asked():
		out.next = "`quorate apply` enlarges the volumes"
	case resize.Stage == regions.ResizeInfeasible:
		out.next, out.stuck = "lower "+sizeField(f.s.topology, out.ID.Cluster)+" to what can be had, then "+out.next, true
	case resize.Stage == regions.ResizeFailed:
		out.next, out.stuck = "mend the cause, then "+out.next, true
	}
}

// move says what helps a volume that is too large, or of another class.
func (f shelf) move(out *VolumeStatus, remade bool) {
	out.Command, out.next = "quorate replace --all", "`quorate replace --all` moves one replica after the other to a new disk"
	if !remade {
		out.Command, out.next = "quorate apply --new-disks", "`quorate apply --new-disks`, then "+out.next
	}
	if out.Fit == regions.TooLarge {
		out.next = fmt.Sprintf("to keep that size, set %s to %s; otherwise %s", sizeField(f.s.topology, out.ID.Cluster),
			regions.InLine(out.Asks), out.next)
	}
}

// text says how the volume differs, after its name.
func (v VolumeStatus) text() string {
	if v.Fit == regions.OtherClass {
		return "is of class " + regions.InLine(v.Class) + ", not " + regions.InLine(v.WantedClass)
	}
	text := "has " + regions.InLine(v.Size) + ", not " + regions.InLine(v.Wanted) + map[regions.ResizeStage]string{
		regions.ResizeOnNode: ", and its file system has yet to grow", regions.ResizeInUse: ", and cannot grow while it is in use",
		regions.ResizeFailed: ", and failed to grow", regions.ResizeInfeasible: ", and cannot grow to " + regions.InLine(v.Asks),
	}[v.Stage]
	if v.Answer != "" {
		text += " (its driver: " + regions.InLine(v.Answer) + ")"
	}
	return text
}

// rank puts first what has stopped growing, then what is too small.
func (v VolumeStatus) rank() int {
	return slices.Index([]bool{v.stuck, v.Stage != "", v.Fit == regions.TooSmall, true}, true)
}

// facts says what matters most about the volumes; nil: all are as the topology says.
func (f shelf) facts() *condition.Volumes {
	if all := f.s.Volumes; len(all) > 0 {
		v := slices.MinFunc(all, func(a, b VolumeStatus) int { return cmp.Compare(a.rank(), b.rank()) })
		what := "the volume " + v.ID.Cluster + "/" + regions.InLine(v.Claim) + " " + v.text()
		if len(all) > 1 {
			what += fmt.Sprintf(", and %s not as the topology says", count(len(all)-1, "more is", "more are"))
		}
		return &condition.Volumes{Advice: condition.Advice{What: what, Next: v.next}, Waits: v.Fit != regions.TooSmall}
	}
	for _, c := range f.s.Clusters {
		for _, p := range c.Pools {
			if p.OtherVolumes {
				return &condition.Volumes{Waits: true, Advice: condition.Advice{
					What: "the StatefulSet " + c.Name + "/" + p.Name + " " + makesOthers,
					Next: "`quorate apply` makes it anew around its pods",
				}}
			}
		}
	}
	return nil
}

const makesOthers = "would give new replicas other volumes than the topology says"

// summary writes what helps, unless the first sentence has it, or a run is at work.
func (f shelf) summary(w io.Writer, style Style) {
	if v := f.facts(); v != nil && f.s.work == "" {
		f.s.advise(w, style, v.Advice)
	}
}

// poolText writes what differs in one pool.
func (f shelf) poolText(w io.Writer, style Style, cluster string, p PoolStatus) {
	for _, v := range f.s.Volumes {
		if v.ID.Cluster == cluster && v.ID.Pool == p.Name {
			style.text(w, "    "+style.paint(yellow, regions.InLine(v.Claim)+" "+v.text()), 6)
		}
	}
	if p.OtherVolumes {
		style.text(w, "    "+style.paint(yellow, "it "+makesOthers), 6)
	}
}

// fitting counts the replicas whose volumes are all as the topology says.
func (f shelf) fitting() int {
	n := 0
	f.s.members(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if !m.Unwanted && !slices.ContainsFunc(f.s.Volumes, func(v VolumeStatus) bool { return v.ID == m.ID }) {
			n++
		}
	})
	return n
}

// leftBy reports whether a run set out to change volumes, and they are not as the topology says yet.
func (f shelf) leftBy(run string) bool {
	return f.facts() != nil && slices.ContainsFunc(regions.ChangesOf(f.s.states, run), func(c regions.Change) bool {
		return c.Kind == regions.ChangeStorage || c.Kind == regions.ChangeReplaced
	})
}
