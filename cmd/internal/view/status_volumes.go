package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// VolumeStatus is a volume that differs from the topology.
type VolumeStatus struct {
	ID          regions.ReplicaID `json:"id"`
	Claim       string            `json:"claim"`
	Fit         regions.Fit       `json:"fit"`
	Size        string            `json:"size,omitempty"` // of the file system
	Asks        string            `json:"asks"`           // the size in the PVC's spec
	Wanted      string            `json:"wanted"`
	Class       string            `json:"class,omitempty"`
	WantedClass string            `json:"wanted_class,omitempty"`
	// Stage is the progress of the expansion, and DriverMessage is the storage driver's response.
	Stage  regions.ResizeStage `json:"stage,omitempty"`
	Answer string              `json:"answer,omitempty"`
	// Command is the suggested next command.
	Command string `json:"command"`
	next    string // Command as a sentence
	stuck   bool   // the expansion has stalled
}

// CompareVolumes finds the volumes and StatefulSets whose size or StorageClass differs from the desired objects of their cluster.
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

// shelf is the part of a status about volumes that differ from the topology.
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

// grow suggests how to fix a volume that is too small.
func (f shelf) grow(out *VolumeStatus, v regions.Volume, remade, needsRemount bool) {
	resize := v.Claim.Resize
	out.Command, out.next = "quorate apply", "run `quorate apply` to resume"
	switch {
	case needsRemount:
		out.Command, out.stuck = "quorate apply --restart-to-expand", true
		out.next = "run `" + out.Command + "` to finish the expansion by restarting one replica at a time"
	case !v.Asked() && remade:
		out.next = "run `quorate apply` to expand the PVCs that support expansion. Then run `quorate replace --all` to move the other " +
			"replicas to new volumes"
	case !v.Asked():
		out.next = "run `quorate apply` to expand the PVCs"
	case resize.Stage == regions.ResizeInfeasible:
		out.next, out.stuck = "reduce "+sizeField(f.s.topology, out.ID.Cluster)+" to a size that the storage driver supports, then "+
			out.next, true
	case resize.Stage == regions.ResizeFailed:
		out.next, out.stuck = "fix the storage driver's error, then "+out.next, true
	}
}

// move suggests how to fix a volume that is too large or has the wrong StorageClass.
func (f shelf) move(out *VolumeStatus, remade bool) {
	out.Command, out.next = "quorate replace --all", "run `quorate replace --all` to move the replicas to new volumes, one at a time"
	if !remade {
		out.Command, out.next = "quorate apply --new-volumes-only", "run `quorate apply --new-volumes-only`, then "+out.next
	}
	if out.Fit == regions.TooLarge {
		out.next = fmt.Sprintf("to keep the current size, set %s to %s. To change the size, %s", sizeField(f.s.topology,
			out.ID.Cluster), regions.InLine(out.Asks), out.next)
	}
}

func (v VolumeStatus) text() string {
	if v.Fit == regions.OtherClass {
		return "has StorageClass " + regions.InLine(v.Class) + " instead of " + regions.InLine(v.WantedClass)
	}
	text := "is " + regions.InLine(v.Size) + " instead of " + regions.InLine(v.Wanted) + map[regions.ResizeStage]string{
		regions.ResizeOnNode: " and its file system resize is pending", regions.ResizeInUse: " and cannot be expanded while in use",
		regions.ResizeFailed: " and its expansion failed", regions.ResizeInfeasible: " and cannot be expanded to " + regions.InLine(v.Asks),
	}[v.Stage]
	if v.Answer != "" {
		text += " (storage driver: " + regions.InLine(v.Answer) + ")"
	}
	return text
}

// rank sorts stalled expansions first, then running ones, then other volumes that are too small.
func (v VolumeStatus) rank() int {
	return slices.Index([]bool{v.stuck, v.Stage != "", v.Fit == regions.TooSmall, true}, true)
}

// facts returns the most urgent difference, or nil if all volumes match the topology.
func (f shelf) facts() *condition.Volumes {
	if all := f.s.Volumes; len(all) > 0 {
		v := slices.MinFunc(all, func(a, b VolumeStatus) int { return cmp.Compare(a.rank(), b.rank()) })
		what := v.line()
		if len(all) > 1 {
			what += fmt.Sprintf(" (%s from the topology)", count(len(all)-1, "more PVC differs", "more PVCs differ"))
		}
		return &condition.Volumes{Advice: condition.Advice{What: what, Next: v.next}, Waits: v.Fit != regions.TooSmall}
	}
	for _, c := range f.s.Clusters {
		for _, p := range c.Pools {
			if p.OtherVolumes {
				return &condition.Volumes{Waits: true, Advice: condition.Advice{
					What: outdatedTemplates(c.Name, p),
					Next: "run `quorate apply` to recreate the StatefulSet (pods keep running)",
				}}
			}
		}
	}
	return nil
}

func (v VolumeStatus) line() string {
	return "PVC " + v.ID.Cluster + "/" + regions.InLine(v.Claim) + " " + v.text()
}

func outdatedTemplates(cluster string, p PoolStatus) string {
	return "the volumeClaimTemplates of StatefulSet " + cluster + "/" + p.Name + " differ from the topology"
}

// advice returns the next step, unless the summary has it or a run is in progress.
func (f shelf) advice(style Style) string {
	if v := f.facts(); v != nil && f.s.work == "" && !strings.Contains(f.s.Sentence, v.What) {
		return style.paint(yellow, "volumes differ from the topology; "+v.Next)
	}
	return ""
}

func (f shelf) poolDetails(style Style, cluster string, p PoolStatus) []string {
	var out []string
	for _, v := range f.s.Volumes {
		if v.ID.Cluster == cluster && v.ID.Pool == p.Name {
			out = append(out, style.paint(yellow, v.line()))
		}
	}
	if p.OtherVolumes {
		out = append(out, style.paint(yellow, outdatedTemplates(cluster, p)))
	}
	return out
}

// fitting counts the replicas whose volumes all match the topology.
func (f shelf) fitting() int {
	n := 0
	f.s.members(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if !m.Unwanted && !slices.ContainsFunc(f.s.Volumes, func(v VolumeStatus) bool { return v.ID == m.ID }) {
			n++
		}
	})
	return n
}

// leftBy reports whether the run planned volume changes and the volumes still differ from the topology.
func (f shelf) leftBy(run string) bool {
	return f.facts() != nil && slices.ContainsFunc(regions.ChangesOf(f.s.states, run), func(c regions.Change) bool {
		return c.Kind == regions.ChangeStorage || c.Kind == regions.ChangeReplaced
	})
}
