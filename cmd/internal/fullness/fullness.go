// Package diskusage computes the disk and database quota usage of a deployment's replicas, and suggests commands that free space. It
// trusts each cluster only about its own replicas. Start with [BuildReport].
package fullness

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Urgent is the usage at which the operator should add capacity or free space.
const Urgent = 80

// Heard is the usage data that was read from one cluster.
type Heard struct {
	State regions.ClusterState
	// Disks and Members come from the database. DatabaseProblem explains why they are missing.
	Disks           []answers.Disk
	Members         []answers.Space
	DatabaseProblem string
	Nodes           map[string]Node // by name
}

// Node holds one node's volume statistics by PVC name, or the reason why there are none.
type Node struct {
	Claims  map[string]regions.VolumeUse
	Problem string
}

// Report is the disk and quota usage of all replicas.
type Report struct {
	Disks  []Figure `json:"disks,omitempty"`  // fullest first
	Quotas []Figure `json:"quotas,omitempty"` // fullest first
	// Alarm names the database's out-of-space alarm, if a majority of the clusters in which the database responded report it.
	Alarm   string    `json:"alarm,omitempty"`
	Unknown []Unknown `json:"unknown,omitempty"`
	// Way is set if the alarm is raised or the data is close to its quota.
	Way *Way `json:"way,omitempty"`
}

// Figure is a replica's usage of its disk or quota. Sizes are in bytes.
type Figure struct {
	ID      regions.ReplicaID `json:"id"`
	Claim   string            `json:"claim,omitempty"` // set if the data comes from the kubelet
	Used    int64             `json:"used_bytes"`
	Of      int64             `json:"of_bytes"`
	Percent int               `json:"percent"` // rounded down
	// InUse is the part of the used quota that defragmentation cannot reclaim.
	InUse int64 `json:"in_use_bytes,omitempty"`
}

// Unknown groups the replicas whose usage is unknown for the same reason.
type Unknown struct {
	What     string              `json:"what"` // KindDisk or KindQuota
	Replicas []regions.ReplicaID `json:"replicas"`
	Why      string              `json:"why"`
}

// The kinds of usage.
const (
	OfDisk  = "disk"
	OfQuota = "quota"
)

// Of combines the observations of the reachable clusters. It returns nil if there are no replicas.
func Of(t *regions.Topology, hooks kustomize.Hooks, heard []Heard, silent []string) *Report {
	r := &Report{}
	profile, _ := kustomize.LoadProfile(t.Spec.Profile) // a valid topology names a built-in profile
	var states []regions.ClusterState
	var all []regions.ReplicaID
	var words []answers.Space // one per cluster in which the database responded
	for _, h := range heard {
		hosts := planner.HostsNow(t, h.State)
		h.Members = planner.WithConfiguredQuotas(t, profile, h.Members, h.State)
		states = append(states, h.State)
		var own []answers.Space
		for _, pod := range h.State.Pods {
			all = append(all, pod.ID)
			host := cmp.Or(hosts[pod.ID], planner.Host(t, pod.ID))
			r.addDisks(h, pod, host, hooks.Stores != nil)
			if hooks.Space != nil {
				own = append(own, r.addQuota(h, pod.ID, host)...)
			}
		}
		if len(own) > 0 {
			words = append(words, own[max(0, slices.IndexFunc(own, answers.Alarmed))])
		}
	}
	all = append(all, r.addSilent(t, silent, hooks.Space != nil)...)
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(r.Disks, fuller)
	slices.SortStableFunc(r.Quotas, fuller)
	if hooks.Space != nil {
		r.advise(hooks.Space.WayOut, all, words)
	}
	if r.Way != nil && len(r.Way.Defragment) > 0 {
		r.Way.LivenessSeconds = planner.LivenessWindowSeconds(t, profile, states)
	}
	return r
}

func fuller(a, b Figure) int {
	return cmp.Compare(float64(b.Used)/float64(b.Of), float64(a.Used)/float64(a.Of))
}

// percent is at most 999, even for implausible input.
func percent(part, of int64) int { return int(min(999, 100*float64(part)/float64(of))) }

// addDisks adds one replica's disk usage, or the reason why it is unknown.
func (r *Report) addDisks(h Heard, pod regions.PodState, host string, tells bool) {
	before := len(r.Disks)
	add := func(claim string, use regions.VolumeUse) {
		if used := use.Capacity - use.Available; use.Capacity > 0 && use.Available >= 0 && used >= 0 {
			r.Disks = append(r.Disks, Figure{ID: pod.ID, Claim: claim, Used: used, Of: use.Capacity, Percent: percent(used, use.Capacity)})
		}
	}
	for _, disk := range h.Disks {
		if disk.Host == host {
			add("", regions.VolumeUse{Capacity: disk.Capacity, Available: disk.Available})
		}
	}
	node := h.Nodes[pod.Node]
	for _, claim := range slices.Sorted(maps.Keys(node.Claims)) {
		known := slices.ContainsFunc(h.State.Claims, func(c regions.ClaimState) bool { return c.Name == claim })
		if known && strings.HasSuffix(claim, "-"+pod.ID.Pod()) {
			add(claim, node.Claims[claim])
		}
	}
	if len(r.Disks) > before {
		return
	}
	why := cmp.Or(node.Problem, "the kubelet reports no statistics for these volumes")
	if pod.Phase != "Running" {
		why = "the pod is not running"
	}
	if tells {
		why = cmp.Or(h.DatabaseProblem, unlisted) + ", and " + why
	}
	r.miss(OfDisk, pod.ID, why)
}

const unlisted = "the database reports no usage statistics"

// addQuota adds one member's quota usage, or the reason why it is unknown. It returns the member's response, if any.
func (r *Report) addQuota(h Heard, id regions.ReplicaID, host string) []answers.Space {
	at := slices.IndexFunc(h.Members, func(m answers.Space) bool { return m.Host == host })
	if at < 0 {
		r.miss(OfQuota, id, cmp.Or(h.DatabaseProblem, unlisted))
		return nil
	}
	if m := h.Members[at]; m.Quota > 0 {
		r.Quotas = append(r.Quotas, Figure{ID: id, Used: m.Size, Of: m.Quota, Percent: percent(m.Size, m.Quota), InUse: m.InUse})
	} else {
		r.miss(OfQuota, id, "the database does not report its quota")
	}
	return h.Members[at : at+1]
}

// addSilent records the usage of replicas in unreachable clusters as unknown, and returns those replicas.
func (r *Report) addSilent(t *regions.Topology, silent []string, quotas bool) []regions.ReplicaID {
	const why = "the cluster is unreachable"
	var out []regions.ReplicaID
	for _, replica := range t.Replicas() {
		if !slices.Contains(silent, replica.ID.Cluster) {
			continue
		}
		out = append(out, replica.ID)
		if r.miss(OfDisk, replica.ID, why); quotas {
			r.miss(OfQuota, replica.ID, why)
		}
	}
	return out
}

func (r *Report) miss(what string, id regions.ReplicaID, why string) {
	at := slices.IndexFunc(r.Unknown, func(u Unknown) bool { return u.What == what && u.Why == why })
	if at < 0 {
		at, r.Unknown = len(r.Unknown), append(r.Unknown, Unknown{What: what, Why: why})
	}
	r.Unknown[at].Replicas = append(r.Unknown[at].Replicas, id)
}

// Roughly returns a copy that does not change with every write: it keeps only the highest disk and quota percentages.
func (r *Report) Roughly() *Report {
	if r == nil {
		return nil
	}
	out := *r
	for _, figures := range []*[]Figure{&out.Disks, &out.Quotas} {
		if len(*figures) > 0 {
			*figures = []Figure{{Percent: (*figures)[0].Percent}}
		}
	}
	return &out
}
