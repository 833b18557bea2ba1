package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// VolumeStatus is a volume that differs from the topology.
type VolumeStatus struct {
	ID           regions.ReplicaID      `json:"id"`
	PVC          string                 `json:"claim"`
	Fit          regions.VolumeMismatch `json:"fit"`
	Size         string                 `json:"size,omitempty"` // of the file system
	Requested    string                 `json:"asks"`           // the size in the PVC's spec
	Desired      string                 `json:"wanted"`
	Class        string                 `json:"class,omitempty"`
	DesiredClass string                 `json:"wanted_class,omitempty"`
	// Stage is the progress of the expansion, and DriverMessage is the storage driver's response.
	Stage         regions.ResizeStage `json:"stage,omitempty"`
	DriverMessage string              `json:"answer,omitempty"`
	// Command is the suggested next command.
	Command string `json:"command"`
	hint    string // Command as a sentence
	stuck   bool   // the expansion has stalled
}

// CompareVolumes finds the volumes and StatefulSets whose size or StorageClass differs from the desired objects of their cluster.
func (s *Status) CompareVolumes(desired map[string][]map[string]any) {
	for _, c := range s.Clusters {
		at := slices.IndexFunc(s.states, func(state regions.ClusterState) bool { return state.Cluster == c.Name })
		if at < 0 || c.PendingRemoval || c.Evacuation != nil {
			continue
		}
		for i, p := range c.Pools {
			for _, object := range desired[c.Name] {
				if ref := planner.RefOf(object); ref.IsBuiltinKind("StatefulSet") && ref.Name == p.Name {
					volumeDriftSection{s}.comparePoolVolumes(s.states[at], &c.Pools[i], object)
				}
			}
		}
	}
}

// volumeDriftSection is the part of a status about volumes that differ from the topology.
type volumeDriftSection struct{ s *Status }

func (f volumeDriftSection) comparePoolVolumes(state regions.ClusterState, p *PoolStatus, desired map[string]any) {
	sts, desiredVolumes := planner.FindStatefulSet(state, p.Name), regions.VolumeTemplatesOf(desired)
	p.ClaimTemplatesDiffer = sts != nil && planner.PVCTemplatesDiffer(*sts, desired)
	for _, v := range regions.PoolVolumes(state, p.Name, p.Desired, desiredVolumes) {
		if v.Mismatch() == "" {
			continue
		}
		out := VolumeStatus{
			ID: v.Replica, PVC: v.PVC.Name, Fit: v.Mismatch(), Size: v.PVC.Capacity, Requested: v.PVC.Size, Desired: v.Want.Size,
			Class: v.PVC.Class, DesiredClass: v.Want.Class, Stage: v.PVC.Resize.Stage, DriverMessage: v.PVC.Resize.Message,
		}
		if templatesUpdated := sts != nil && !p.ClaimTemplatesDiffer; out.Fit == regions.VolumeTooSmall {
			f.adviseExpansion(&out, v, templatesUpdated, planner.NeedsRemount(f.s.topology, state, v, f.s.Time))
		} else {
			f.adviseMigration(&out, templatesUpdated)
		}
		f.s.Volumes = append(f.s.Volumes, out)
	}
}

// adviseExpansion suggests how to fix a volume that is too small.
func (f volumeDriftSection) adviseExpansion(out *VolumeStatus, v regions.Volume, templatesUpdated, needsRemount bool) {
	resize := v.PVC.Resize
	out.Command, out.hint = "quorate apply", "run `quorate apply` to resume"
	switch {
	case needsRemount:
		out.Command, out.stuck = "quorate apply --restart-to-expand", true
		out.hint = "run `" + out.Command + "` to finish the expansion by restarting one replica at a time"
	case !v.RequestsDesiredSize() && templatesUpdated:
		out.hint = "run `quorate apply` to expand the PVCs that support expansion. Then run `quorate replace --all` to move the other " +
			"replicas to new volumes"
	case !v.RequestsDesiredSize():
		out.hint = "run `quorate apply` to expand the PVCs"
	case resize.Stage == regions.ResizeInfeasible:
		out.hint, out.stuck = "reduce "+storageSizeField(f.s.topology, out.ID.Cluster)+" to a size that the storage driver supports, then "+
			out.hint, true
	case resize.Stage == regions.ResizeFailed:
		out.hint, out.stuck = "fix the storage driver's error, then "+out.hint, true
	}
}

// adviseMigration suggests how to fix a volume that is too large or has the wrong StorageClass.
func (f volumeDriftSection) adviseMigration(out *VolumeStatus, templatesUpdated bool) {
	out.Command, out.hint = "quorate replace --all", "run `quorate replace --all` to move the replicas to new volumes, one at a time"
	if !templatesUpdated {
		out.Command, out.hint = "quorate apply --new-volumes-only", "run `quorate apply --new-volumes-only`, then "+out.hint
	}
	if out.Fit == regions.VolumeTooLarge {
		out.hint = fmt.Sprintf("to keep the current size, set %s to %s. To change the size, %s", storageSizeField(f.s.topology,
			out.ID.Cluster), texts.SafeValue(out.Requested), out.hint)
	}
}

func (v VolumeStatus) describeDifference() string {
	if v.Fit == regions.VolumeWrongClass {
		return "has StorageClass " + texts.SafeValue(v.Class) + " instead of " + texts.SafeValue(v.DesiredClass)
	}
	text := "is " + texts.SafeValue(v.Size) + " instead of " + texts.SafeValue(v.Desired) + map[regions.ResizeStage]string{
		regions.ResizeOnNode: " and its file system resize is pending", regions.ResizeInUse: " and cannot be expanded while in use",
		regions.ResizeFailed: " and its expansion failed", regions.ResizeInfeasible: " and cannot be expanded to " +
			texts.SafeValue(v.Requested),
	}[v.Stage]
	if v.DriverMessage != "" {
		text += " (storage driver: " + texts.SafeValue(v.DriverMessage) + ")"
	}
	return text
}

// urgencyRank sorts stalled expansions first, then running ones, then other volumes that are too small.
func (v VolumeStatus) urgencyRank() int {
	return slices.Index([]bool{v.stuck, v.Stage != "", v.Fit == regions.VolumeTooSmall, true}, true)
}

// collectFacts returns the most urgent difference, or nil if all volumes match the topology.
func (f volumeDriftSection) collectFacts() *condition.VolumeMismatch {
	if all := f.s.Volumes; len(all) > 0 {
		v := slices.MinFunc(all, func(a, b VolumeStatus) int { return cmp.Compare(a.urgencyRank(), b.urgencyRank()) })
		what := v.detailLine()
		if len(all) > 1 {
			what += fmt.Sprintf(" (%s from the topology)", texts.CountAs(len(all)-1, "more PVC differs", "more PVCs differ"))
		}
		return &condition.VolumeMismatch{
			ProblemWithHint: condition.ProblemWithHint{Summary: what, Next: v.hint},
			LowPriority:     v.Fit != regions.VolumeTooSmall,
		}
	}
	for _, c := range f.s.Clusters {
		for _, p := range c.Pools {
			if p.ClaimTemplatesDiffer {
				return &condition.VolumeMismatch{LowPriority: true, ProblemWithHint: condition.ProblemWithHint{
					Summary: describeOutdatedClaimTemplates(c.Name, p),
					Next:    "run `quorate apply` to recreate the StatefulSet (pods keep running)",
				}}
			}
		}
	}
	return nil
}

func (v VolumeStatus) detailLine() string {
	return "PVC " + v.ID.Cluster + "/" + texts.SafeValue(v.PVC) + " " + v.describeDifference()
}

func describeOutdatedClaimTemplates(cluster string, p PoolStatus) string {
	return "the volumeClaimTemplates of StatefulSet " + cluster + "/" + p.Name + " differ from the topology"
}

// nextStepHint returns the next step, unless the summary has it or a run is in progress.
func (f volumeDriftSection) nextStepHint(style Style) string {
	if v := f.collectFacts(); v != nil && f.s.activity == "" && !strings.Contains(f.s.Sentence, v.Summary) {
		return style.colourise(ansiYellow, "volumes differ from the topology; "+v.Next)
	}
	return ""
}

func (f volumeDriftSection) poolDetails(style Style, cluster string, p PoolStatus) []string {
	var out []string
	for _, v := range f.s.Volumes {
		if v.ID.Cluster == cluster && v.ID.Pool == p.Name {
			out = append(out, style.colourise(ansiYellow, v.detailLine()))
		}
	}
	if p.ClaimTemplatesDiffer {
		out = append(out, style.colourise(ansiYellow, describeOutdatedClaimTemplates(cluster, p)))
	}
	return out
}

// countMatchingReplicas counts the replicas whose volumes all match the topology.
func (f volumeDriftSection) countMatchingReplicas() int {
	n := 0
	f.s.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if !m.Surplus && !slices.ContainsFunc(f.s.Volumes, func(v VolumeStatus) bool { return v.ID == m.ID }) {
			n++
		}
	})
	return n
}

// isLeftUnfinishedBy reports whether the run planned volume changes and the volumes still differ from the topology.
func (f volumeDriftSection) isLeftUnfinishedBy(run string) bool {
	return f.collectFacts() != nil && slices.ContainsFunc(regions.RecordedChanges(f.s.states, run), func(c regions.Change) bool {
		return c.Kind == regions.ChangeStorage || c.Kind == regions.ChangeReplaced
	})
}
