package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Volumes lists a deployment's retained volumes.
type Volumes struct {
	FormatVersion string   `json:"format_version"`
	Deployment    string   `json:"deployment"`
	Volumes       []Volume `json:"volumes"`
	// Silent lists the clusters that could not be read, which may have more volumes.
	Silent []string `json:"silent,omitempty"`
	// Unchecked are the clusters in which the list may be incomplete.
	Unchecked []Unchecked `json:"unchecked,omitempty"`
}

// Unchecked says why a cluster may have more retained PVs than are listed.
type Unchecked struct {
	Cluster string `json:"cluster"`
	Reason  string `json:"reason"`
}

// Volume is a volume that was retained when its replica was removed or replaced.
type Volume struct {
	Cluster string            `json:"cluster"`
	Claim   string            `json:"claim"`
	Replica regions.ReplicaID `json:"replica"` // the previous owner
	Since   time.Time         `json:"since,omitzero"`
	Size    string            `json:"size,omitempty"`
	Volume  string            `json:"volume,omitempty"`
	State   string            `json:"state"` // kept | left | deleting | unbound | in-use | unknown
	// ReclaimPolicy is the original policy, which is restored when the volume is deleted.
	ReclaimPolicy string `json:"reclaim_policy,omitempty"`
	// ClusterRemoved means that the cluster has left the deployment, so `quorate volumes delete` cannot reach the volume.
	ClusterRemoved bool `json:"cluster_removed,omitempty"`
	// DeleteCommand deletes a PV in a removed cluster. It is absent if the PV could not be read.
	DeleteCommand string `json:"delete_command,omitempty"`
}

// Values of RetainedVolume.State.
const (
	volumeKept     = "kept"
	volumeLeft     = "left" // the PVC still has its original name
	volumeDeleting = "deleting"
	volumeUnbound  = "unbound" // the PV has no PVC
	volumeInUse    = "in-use"  // the PV is still bound to its replica's PVC
	volumeUnknown  = "unknown" // the PV could not be read
)

// NewVolumes collects the retained volumes of the reachable clusters.
func NewVolumes(deployment string, observed []planner.Observation) Volumes {
	out := Volumes{FormatVersion: planner.FormatVersion, Deployment: deployment, Volumes: []Volume{}}
	for _, o := range observed {
		if o.Unreachable != "" {
			out.Silent = append(out.Silent, o.Cluster)
			continue
		}
		for _, disk := range regions.AllRetained(o.State) {
			v := newVolume(o.Cluster, disk)
			if !disk.Unbound && slices.Contains(o.State.Retained, disk) && v.State == volumeKept {
				v.State = volumeInUse
			}
			out.Volumes = append(out.Volumes, v)
		}
		if slices.Contains(o.State.NotLooked, regions.NotLookedVolumeList) {
			out.Unchecked = append(out.Unchecked, Unchecked{
				o.Cluster, "no permission to list PersistentVolumes, so retained PVs that have no PVC may be missing from this list",
			})
		}
	}
	return out
}

func newVolume(cluster string, disk regions.KeptDisk) Volume {
	v := Volume{
		Cluster: cluster, Claim: disk.Claim, Replica: disk.Replica, Since: disk.Since.UTC(), Size: disk.Size, Volume: disk.Volume,
		State: volumeKept, ReclaimPolicy: disk.Reclaim,
	}
	switch {
	case disk.Unverified:
		v.State = volumeUnknown
	case disk.Terminating:
		v.State = volumeDeleting
	case disk.Unbound:
		v.State = volumeUnbound
	case disk.Left:
		v.State = volumeLeft
	}
	return v
}

// AddRemoved adds the retained PVs of a removed cluster. unchecked says why the cluster was not read.
func (v *Volumes) AddRemoved(cluster regions.RemovedCluster, disks []regions.KeptDisk, unchecked error) {
	if unchecked != nil {
		v.Unchecked = append(v.Unchecked, Unchecked{cluster.Name, "retained volumes in this removed cluster were not checked: " +
			unchecked.Error()})
	}
	kubectl := "kubectl --context " + planner.ShellWord(regions.InLine(cluster.Context))
	for _, disk := range disks {
		one := newVolume(cluster.Name, disk)
		if one.ClusterRemoved = true; !disk.Unverified && disk.Volume != "" {
			// A PV whose claimRef has no UID is Available, and would not be reclaimed.
			patch := fmt.Sprintf(`{"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{"uid":%q}}}`, disk.UID)
			one.DeleteCommand = fmt.Sprintf("%s patch pv %s -p %s && %s -n %s delete pvc %s --ignore-not-found", kubectl,
				planner.ShellWord(regions.InLine(disk.Volume)), planner.ShellWord(patch), kubectl, cluster.Namespace,
				planner.ShellWord(regions.InLine(disk.Claim)))
		}
		v.Volumes = append(v.Volumes, one)
	}
}

// Text prints one line per volume, and a warning for each that needs attention.
func (v Volumes) Text(w io.Writer, s Style) {
	v.list(w, s)
	for _, u := range v.Unchecked {
		s.text(w, fmt.Sprintf("%s %s: %s", s.paint(yellow, "note:"), u.Cluster, regions.OneLine(u.Reason)), len("note: "))
	}
}

func (v Volumes) list(w io.Writer, s Style) {
	switch {
	case len(v.Volumes) > 0:
	case len(v.Silent) > 0:
		s.text(w, "No retained volumes of "+v.Deployment+" found in the reachable clusters.", 0)
		return
	default:
		s.text(w, "No retained volumes of "+v.Deployment+" found.", 0)
		return
	}
	rows := [][]string{{"NAME", "REPLICA", "RETAINED (UTC)", "SIZE", "STATE"}}
	for _, disk := range v.Volumes {
		since := "-"
		if !disk.Since.IsZero() {
			since = tableTime(disk.Since)
		}
		rows = append(rows, []string{
			disk.name(), regions.InLine(disk.Replica.String()), since, regions.InLine(cmp.Or(disk.Size, "-")), disk.stateText(),
		})
	}
	s.headedTable(w, "", rows)
	for _, disk := range v.Volumes {
		if text := disk.explanation(); text != "" {
			fmt.Fprintln(w)
			s.text(w, s.paint(yellow, "warning:")+" "+disk.name()+" "+text, len("warning: "))
		}
		if disk.DeleteCommand != "" {
			fmt.Fprintln(w, "  "+disk.DeleteCommand)
		}
	}
	fmt.Fprintln(w)
	s.text(w, "To permanently delete a volume and its data, run: quorate volumes delete NAME", 0)
}

func (v Volume) explanation() string {
	volume, replica := "PV "+regions.InLine(v.Volume), regions.InLine(v.Replica.String())
	switch {
	case v.State == volumeUnknown:
		return "was recorded as retained, but " + volume + " could not be read."
	case v.ClusterRemoved && v.DeleteCommand != "":
		return "is in a removed cluster. To delete " + volume + " and its data:"
	case v.State == volumeLeft:
		return "still has its original PVC name. If you scale up the StatefulSet manually, " + replica + " will mount this PVC and " +
			"start with the old data."
	case v.State == volumeInUse:
		return "is still in use by " + replica + ", and " + volume + " has the reclaim policy Retain. Check `quorate status` for an " +
			"unfinished operation."
	case v.State == volumeUnbound && v.ReclaimPolicy == regions.Retain:
		return "has no PVC. Delete " + volume + " and its disk manually, because its original reclaim policy is Retain."
	case v.State == volumeUnbound:
		return "has no PVC: the data is in " + volume + "."
	}
	return ""
}

func (v Volume) stateText() string {
	return cmp.Or(map[string]string{volumeKept: "retained", volumeLeft: "retained (not renamed)"}[v.State], v.State)
}

func (v Volume) name() string { return v.Cluster + "/" + regions.InLine(v.Claim) }

// JSON prints one document.
func (v Volumes) JSON(w io.Writer) error { return document(w, v) }
