package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// RetainedVolumeList lists a deployment's retained volumes.
type RetainedVolumeList struct {
	FormatVersion string           `json:"format_version"`
	Deployment    string           `json:"deployment"`
	Volumes       []RetainedVolume `json:"volumes"`
	// Unreachable lists the clusters that could not be read, which may have more volumes.
	Unreachable []string `json:"silent,omitempty"`
	// Unchecked are the clusters in which the list may be incomplete.
	Unchecked []UncheckedCluster `json:"unchecked,omitempty"`
}

// UncheckedCluster says why a cluster may have more retained PVs than are listed.
type UncheckedCluster struct {
	Cluster string `json:"cluster"`
	Reason  string `json:"reason"`
}

// RetainedVolume is a volume that was retained when its replica was removed or replaced.
type RetainedVolume struct {
	Cluster string            `json:"cluster"`
	PVC     string            `json:"claim"`
	Replica regions.ReplicaID `json:"replica"` // the previous owner
	Since   time.Time         `json:"since,omitzero"`
	Size    string            `json:"size,omitempty"`
	Volume  string            `json:"volume,omitempty"`
	State   string            `json:"state"` // kept | left | staging | deleting | unbound | in-use | unknown
	// ReclaimPolicy is the original policy, which is restored when the volume is deleted.
	ReclaimPolicy string `json:"reclaim_policy,omitempty"`
	// ClusterRemoved means that the cluster has left the deployment, so `quorate volumes delete` cannot reach the volume.
	ClusterRemoved bool `json:"cluster_removed,omitempty"`
	// DeleteCommand deletes a PV in a removed cluster. It is absent if the PV could not be read.
	DeleteCommand string `json:"delete_command,omitempty"`
}

// Values of RetainedVolume.State.
const (
	volumeStateRetained   = "kept"
	volumeStateNotRenamed = "left"    // the PVC still has its original name
	volumeStateStaging    = "staging" // a restore has prepared the volume, and no replica has used it
	volumeStateDeleting   = "deleting"
	volumeStateUnbound    = "unbound" // the PV has no PVC
	volumeStateInUse      = "in-use"  // the PV is still bound to its replica's PVC
	volumeStateUnknown    = "unknown" // the PV could not be read
)

// NewRetainedVolumeList collects the retained volumes of the reachable clusters.
func NewRetainedVolumeList(deployment string, observed []planner.Observation) RetainedVolumeList {
	out := RetainedVolumeList{FormatVersion: planner.FormatVersion, Deployment: deployment, Volumes: []RetainedVolume{}}
	for _, o := range observed {
		if o.Unreachable != "" {
			out.Unreachable = append(out.Unreachable, o.Cluster)
			continue
		}
		for _, disk := range regions.AllRetainedVolumes(o.State) {
			v := newRetainedVolume(o.Cluster, disk)
			if !disk.Unbound && slices.Contains(o.State.Retained, disk) && v.State == volumeStateRetained {
				v.State = volumeStateInUse
			}
			out.Volumes = append(out.Volumes, v)
		}
		if slices.Contains(o.State.Forbidden, regions.UnreadPVList) {
			out.Unchecked = append(out.Unchecked, UncheckedCluster{
				o.Cluster, "no permission to list PersistentVolumes, so retained PVs that have no PVC may be missing from this list",
			})
		}
	}
	return out
}

func newRetainedVolume(cluster string, disk regions.RetainedVolume) RetainedVolume {
	v := RetainedVolume{
		Cluster: cluster, PVC: disk.PVC, Replica: disk.Replica, Since: disk.Since.UTC(), Size: disk.Size, Volume: disk.Volume,
		State: volumeStateRetained, ReclaimPolicy: disk.Reclaim,
	}
	switch {
	case disk.Unverified:
		v.State = volumeStateUnknown
	case disk.Terminating:
		v.State = volumeStateDeleting
	case disk.Unbound:
		v.State = volumeStateUnbound
	case disk.HasReplicaName:
		v.State = volumeStateNotRenamed
	case disk.Staged:
		v.State = volumeStateStaging
	}
	return v
}

// AddRemovedCluster adds the retained PVs of a removed cluster. unchecked says why the cluster was not read.
func (v *RetainedVolumeList) AddRemovedCluster(cluster regions.ClusterRemovalRecord, disks []regions.RetainedVolume, unchecked error) {
	if unchecked != nil {
		v.Unchecked = append(v.Unchecked, UncheckedCluster{cluster.Name, "retained volumes in this removed cluster were not checked: " +
			unchecked.Error()})
	}
	kubectl := "kubectl --context " + planner.ShellQuote(texts.SafeValue(cluster.Context))
	for _, disk := range disks {
		one := newRetainedVolume(cluster.Name, disk)
		if one.ClusterRemoved = true; !disk.Unverified && disk.Volume != "" {
			// A PV whose claimRef has no UID is Available, and would not be reclaimed.
			patch := fmt.Sprintf(`{"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{"uid":%q}}}`, disk.UID)
			one.DeleteCommand = fmt.Sprintf("%s patch pv %s -p %s && %s -n %s delete pvc %s --ignore-not-found", kubectl,
				planner.ShellQuote(texts.SafeValue(disk.Volume)), planner.ShellQuote(patch), kubectl, cluster.Namespace,
				planner.ShellQuote(texts.SafeValue(disk.PVC)))
		}
		v.Volumes = append(v.Volumes, one)
	}
}

// WriteText prints one line per volume, and a warning for each that needs attention.
func (v RetainedVolumeList) WriteText(w io.Writer, s Style) {
	v.writeVolumeTable(w, s)
	for _, u := range v.Unchecked {
		s.writeWrapped(w, fmt.Sprintf("%s %s: %s", s.colourise(ansiYellow, "note:"), u.Cluster, texts.SafeLine(u.Reason)), len("note: "))
	}
}

func (v RetainedVolumeList) writeVolumeTable(w io.Writer, s Style) {
	switch {
	case len(v.Volumes) > 0:
	case len(v.Unreachable) > 0:
		s.writeWrapped(w, "No retained volumes of "+v.Deployment+" found in the reachable clusters.", 0)
		return
	default:
		s.writeWrapped(w, "No retained volumes of "+v.Deployment+" found.", 0)
		return
	}
	rows := [][]string{{"NAME", "REPLICA", "RETAINED (UTC)", "SIZE", "STATE"}}
	for _, disk := range v.Volumes {
		since := "-"
		if !disk.Since.IsZero() {
			since = formatTableTime(disk.Since)
		}
		rows = append(rows, []string{
			disk.qualifiedName(), texts.SafeValue(disk.Replica.String()), since, texts.SafeValue(cmp.Or(disk.Size, "-")),
			disk.stateText(),
		})
	}
	s.writeTableWithHeader(w, "", rows)
	for _, disk := range v.Volumes {
		if text := disk.warningText(); text != "" {
			fmt.Fprintln(w)
			s.writeWrapped(w, s.colourise(ansiYellow, "warning:")+" "+disk.qualifiedName()+" "+text, len("warning: "))
		}
		if disk.DeleteCommand != "" {
			fmt.Fprintln(w, "  "+disk.DeleteCommand)
		}
	}
	fmt.Fprintln(w)
	s.writeWrapped(w, "To permanently delete a volume and its data, run: quorate volumes delete NAME", 0)
}

func (v RetainedVolume) warningText() string {
	volume, replica := "PV "+texts.SafeValue(v.Volume), texts.SafeValue(v.Replica.String())
	switch {
	case v.State == volumeStateUnknown:
		return "was recorded as retained, but " + volume + " could not be read."
	case v.ClusterRemoved && v.DeleteCommand != "":
		return "is in a removed cluster. To delete " + volume + " and its data:"
	case v.State == volumeStateNotRenamed:
		return "still has its original PVC name. If you scale up the StatefulSet manually, " + replica + " will mount this PVC and " +
			"start with the old data."
	case v.State == volumeStateInUse:
		return "is still in use by " + replica + ", and " + volume + " has the reclaim policy Retain. Check `quorate status` for an " +
			"unfinished operation."
	case v.State == volumeStateUnbound && v.ReclaimPolicy == regions.ReclaimRetain:
		return "has no PVC. Delete " + volume + " and its disk manually, because its original reclaim policy is Retain."
	case v.State == volumeStateUnbound:
		return "has no PVC: the data is in " + volume + "."
	}
	return ""
}

func (v RetainedVolume) stateText() string {
	return cmp.Or(map[string]string{volumeStateRetained: "retained", volumeStateNotRenamed: "retained (not renamed)"}[v.State], v.State)
}

func (v RetainedVolume) qualifiedName() string { return v.Cluster + "/" + texts.SafeValue(v.PVC) }

// WriteJSON prints one document.
func (v RetainedVolumeList) WriteJSON(w io.Writer) error { return writeJSONDocument(w, v) }
