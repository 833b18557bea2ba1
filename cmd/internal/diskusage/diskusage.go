// Package diskusage computes the disk and database quota usage of a deployment's replicas, and suggests commands that free space. It
// trusts each cluster only about its own replicas. Start with [BuildReport].
package diskusage

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/regions"
)

// WarningPercent is the usage at which the operator should add capacity or free space.
const WarningPercent = 80

// ClusterObservation is the usage data that was read from one cluster.
type ClusterObservation struct {
	State regions.ClusterState
	// Disks and Members come from the database. DatabaseProblem explains why they are missing.
	Disks           []dboutput.Disk
	Members         []dboutput.QuotaUsage
	DatabaseProblem string
	Nodes           map[string]KubeletStats // by name
}

// KubeletStats holds one node's volume statistics by PVC name, or the reason why there are none.
type KubeletStats struct {
	PVCs    map[string]regions.VolumeUse
	Problem string
}

// Report is the disk and quota usage of all replicas.
type Report struct {
	Disks  []ReplicaUsage `json:"disks,omitempty"`  // fullest first
	Quotas []ReplicaUsage `json:"quotas,omitempty"` // fullest first
	// Alarm names the database's out-of-space alarm, if a majority of the clusters in which the database responded report it.
	Alarm   string         `json:"alarm,omitempty"`
	Unknown []MissingUsage `json:"unknown,omitempty"`
	// Remediation is set if the alarm is raised or the data is close to its quota.
	Remediation *QuotaRemediation `json:"way,omitempty"`
}

// ReplicaUsage is a replica's usage of its disk or quota. Sizes are in bytes.
type ReplicaUsage struct {
	ID       regions.ReplicaID `json:"id"`
	PVC      string            `json:"claim,omitempty"` // set if the data comes from the kubelet
	Used     int64             `json:"used_bytes"`
	Capacity int64             `json:"of_bytes"`
	Percent  int               `json:"percent"` // rounded down
	// InUse is the part of the used quota that defragmentation cannot reclaim.
	InUse int64 `json:"in_use_bytes,omitempty"`
}

// MissingUsage groups the replicas whose usage is unknown for the same reason.
type MissingUsage struct {
	Kind     string              `json:"what"` // KindDisk or KindQuota
	Replicas []regions.ReplicaID `json:"replicas"`
	Reason   string              `json:"why"`
}

// The kinds of usage.
const (
	KindDisk  = "disk"
	KindQuota = "quota"
)

// BuildReport combines the observations of the reachable clusters. It returns nil if there are no replicas.
func BuildReport(t *regions.Topology, hooks profiles.Hooks, observations []ClusterObservation, unreachable []string) *Report {
	r := &Report{}
	profile, _ := kustomize.ProfileOf(t) // the profile of a valid topology loads
	var states []regions.ClusterState
	var all []regions.ReplicaID
	var clusterSamples []dboutput.QuotaUsage // one per cluster in which the database responded
	for _, h := range observations {
		hosts := planner.CurrentHostnames(t, h.State)
		h.Members = planner.WithConfiguredQuotas(t, profile, h.Members, h.State)
		states = append(states, h.State)
		var own []dboutput.QuotaUsage
		for _, pod := range h.State.Pods {
			all = append(all, pod.ID)
			host := cmp.Or(hosts[pod.ID], planner.Hostname(t, pod.ID))
			r.addDiskUsage(h, pod, host, hooks.DiskUsage != nil)
			if hooks.Quota != nil {
				own = append(own, r.addQuotaUsage(h, pod.ID, host)...)
			}
		}
		if len(own) > 0 {
			clusterSamples = append(clusterSamples, own[max(0, slices.IndexFunc(own, dboutput.HasQuotaAlarm))])
		}
	}
	all = append(all, r.addUnreachableReplicas(t, unreachable, hooks.Quota != nil)...)
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(r.Disks, compareFullestFirst)
	slices.SortStableFunc(r.Quotas, compareFullestFirst)
	if hooks.Quota != nil {
		r.addRemediation(hooks.Quota.Advice, all, clusterSamples)
	}
	if r.Remediation != nil && len(r.Remediation.Defragment) > 0 {
		r.Remediation.LivenessSeconds = planner.LivenessWindowSeconds(t, profile, states)
	}
	return r
}

// WithMeasurements adds the usage that replicas have measured in their pods, where the report has none. r may be nil.
func (r *Report) WithMeasurements(reports diagnosis.Reports) *Report {
	if r == nil {
		return nil
	}
	for _, d := range reports {
		v := d.Volume
		if v == nil || v.CapacityBytes <= 0 || v.UsedBytes < 0 ||
			slices.ContainsFunc(r.Disks, func(u ReplicaUsage) bool { return u.ID == d.Replica }) {
			continue
		}
		r.Disks = append(r.Disks, ReplicaUsage{
			ID: d.Replica, Used: v.UsedBytes, Capacity: v.CapacityBytes, Percent: cappedPercent(v.UsedBytes, v.CapacityBytes),
		})
		for i, u := range r.Unknown {
			if u.Kind == KindDisk {
				r.Unknown[i].Replicas = lists.Difference(u.Replicas, []regions.ReplicaID{d.Replica})
			}
		}
	}
	r.Unknown = slices.DeleteFunc(r.Unknown, func(u MissingUsage) bool { return len(u.Replicas) == 0 })
	slices.SortStableFunc(r.Disks, compareFullestFirst)
	return r
}

func compareFullestFirst(a, b ReplicaUsage) int {
	return cmp.Compare(float64(b.Used)/float64(b.Capacity), float64(a.Used)/float64(a.Capacity))
}

// cappedPercent is at most 999, even for implausible input.
func cappedPercent(part, total int64) int { return int(min(999, 100*float64(part)/float64(total))) }

// addDiskUsage adds one replica's disk usage, or the reason why it is unknown.
func (r *Report) addDiskUsage(h ClusterObservation, pod regions.PodState, host string, dbReportsUsage bool) {
	before := len(r.Disks)
	add := func(pvc string, use regions.VolumeUse) {
		if used := use.Capacity - use.Available; use.Capacity > 0 && use.Available >= 0 && used >= 0 {
			r.Disks = append(r.Disks, ReplicaUsage{
				ID: pod.ID, PVC: pvc, Used: used, Capacity: use.Capacity,
				Percent: cappedPercent(used, use.Capacity),
			})
		}
	}
	for _, disk := range h.Disks {
		if disk.Host == host {
			add("", regions.VolumeUse{Capacity: disk.Capacity, Available: disk.Available})
		}
	}
	node := h.Nodes[pod.Node]
	for _, pvc := range slices.Sorted(maps.Keys(node.PVCs)) {
		known := slices.ContainsFunc(h.State.PVCs, func(c regions.PVCState) bool { return c.Name == pvc })
		if known && strings.HasSuffix(pvc, "-"+pod.ID.Pod()) {
			add(pvc, node.PVCs[pvc])
		}
	}
	if len(r.Disks) > before {
		return
	}
	reason := cmp.Or(node.Problem, "the kubelet reports no statistics for these volumes")
	if pod.Phase != "Running" {
		reason = "the pod is not running"
	}
	if dbReportsUsage {
		reason = cmp.Or(h.DatabaseProblem, reasonNoUsageStats) + ", and " + reason
	}
	r.addMissingUsage(KindDisk, pod.ID, reason)
}

const reasonNoUsageStats = "the database reports no usage statistics"

// addQuotaUsage adds one member's quota usage, or the reason why it is unknown. It returns the member's response, if any.
func (r *Report) addQuotaUsage(h ClusterObservation, id regions.ReplicaID, host string) []dboutput.QuotaUsage {
	at := slices.IndexFunc(h.Members, func(m dboutput.QuotaUsage) bool { return m.Host == host })
	if at < 0 {
		r.addMissingUsage(KindQuota, id, cmp.Or(h.DatabaseProblem, reasonNoUsageStats))
		return nil
	}
	if m := h.Members[at]; m.Quota > 0 {
		r.Quotas = append(r.Quotas, ReplicaUsage{
			ID: id, Used: m.Size, Capacity: m.Quota, Percent: cappedPercent(m.Size, m.Quota),
			InUse: m.InUse,
		})
	} else {
		r.addMissingUsage(KindQuota, id, "the database does not report its quota")
	}
	return h.Members[at : at+1]
}

// addUnreachableReplicas records the usage of replicas in unreachable clusters as unknown, and returns those replicas.
func (r *Report) addUnreachableReplicas(t *regions.Topology, unreachable []string, quotas bool) []regions.ReplicaID {
	const reason = "the cluster is unreachable"
	var out []regions.ReplicaID
	for _, replica := range t.Replicas() {
		if !slices.Contains(unreachable, replica.ID.Cluster) {
			continue
		}
		out = append(out, replica.ID)
		if r.addMissingUsage(KindDisk, replica.ID, reason); quotas {
			r.addMissingUsage(KindQuota, replica.ID, reason)
		}
	}
	return out
}

func (r *Report) addMissingUsage(kind string, id regions.ReplicaID, reason string) {
	at := slices.IndexFunc(r.Unknown, func(u MissingUsage) bool { return u.Kind == kind && u.Reason == reason })
	if at < 0 {
		at, r.Unknown = len(r.Unknown), append(r.Unknown, MissingUsage{Kind: kind, Reason: reason})
	}
	r.Unknown[at].Replicas = append(r.Unknown[at].Replicas, id)
}

// PeakPercentagesOnly returns a copy that does not change with every write: it keeps only the highest disk and quota percentages.
func (r *Report) PeakPercentagesOnly() *Report {
	if r == nil {
		return nil
	}
	out := *r
	for _, figures := range []*[]ReplicaUsage{&out.Disks, &out.Quotas} {
		if len(*figures) > 0 {
			*figures = []ReplicaUsage{{Percent: (*figures)[0].Percent}}
		}
	}
	return &out
}
