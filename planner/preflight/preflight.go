// Package preflight judges whether clusters can carry a deployment, from what was read in them and what the deployment needs.
// It is pure: the same facts give the same findings in the same order.
package preflight

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// Level is the result of a check.
type Level string

// The levels. Failed will certainly stop the installation or break a promise. Warning means that the result is in doubt, could
// not be checked, or costs something later.
const (
	OK      Level = "ok"
	Warning Level = "warning"
	Failed  Level = "failed"
)

// Finding is the result of one check.
type Finding struct {
	Cluster string `json:"cluster,omitempty"` // empty: about all clusters together
	Check   string `json:"check"`             // stable, such as storage-class
	Level   Level  `json:"level"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"` // what to do; empty if all is well
}

// Pool is what one StatefulSet needs from a cluster.
type Pool struct {
	Name     string
	Replicas int // those without a node yet
	// CPU (in milli-cores) and Memory (in bytes) are the requests of one replica. Containers has those of each of its containers.
	CPU, Memory int64
	Limits      Sizes // the limits of one replica, 0: none
	Containers  []Sizes
	// OnePerNode: two replicas never share a node.
	OnePerNode bool
	// Zones are the only zones in which replicas may run; empty: all.
	Zones  []string
	Claims []Claim
	// Pod is the rendered pod, which says which nodes it asks for and which taints it tolerates.
	Pod corev1.PodSpec
}

// Sizes are in milli-cores and bytes.
type Sizes struct{ CPU, Memory int64 }

// Claim is one volume of each replica.
type Claim struct {
	Name, Class string // an empty class: the default one
	Size        int64  // bytes
}

// Site is one cluster: what the deployment needs there, and what the cluster offers.
type Site struct {
	Cluster  string
	Zones    []string // declared
	PodCIDRs []string // declared
	// DNSServers are the declared addresses of the name server inside the cluster, and NameServer is its Service, as namespace/name.
	DNSServers []string
	NameServer string
	Pools      []Pool
	Ground     regions.ClusterResources
	// ZoneCopy says whether the API server copies zones to pods, and ZoneCopyUnknown why that is not known.
	ZoneCopy        regions.ZoneCopy
	ZoneCopyUnknown string
	// Mode is the mode for which the credentials need rights, and Lacking are the missing rights, as phrases. Without a mode,
	// rights are not judged.
	Mode    string
	Lacking []string
	// Trials say whether the cluster would accept the pods of each workload; nil: not tried.
	Trials []regions.PodTrial
	// DNS is what answers the cluster's pods; nil: not checked.
	DNS *ClusterDNS
	// Probe is what was found from inside a pod; nil: there was no probe.
	Probe *Probe
}

// ClusterDNS is a cluster's own DNS.
type ClusterDNS struct {
	Program string // such as CoreDNS, behind NodeLocal DNSCache; empty: it was not recognised
	Unknown string // why it could not be checked
	// Direct: the replicas ask the deployment's name server themselves, so this DNS needs no entry for their names.
	Direct bool
}

// Settings are the settings of the topology on which checks depend.
type Settings struct {
	ZoneLabels bool // locality.zone is podLabel
	Flat       bool // network.mode is flat: pods of different clusters reach each other by their addresses
	// SecurityHint says what to do if the rules of a namespace reject the pods.
	SecurityHint string
}

// Judge returns the findings of all checks: first by cluster, in the given order, then those about all clusters together.
func Judge(s Settings, sites []Site) []Finding {
	j := &judge{settings: s}
	for _, site := range sites {
		j.site = site
		j.version()
		j.sleeps()
		j.zoneCopy()
		j.rights()
		j.podSecurity()
		j.classes()
		j.zones()
		j.capacity()
		j.quotas()
		j.limits()
		j.podCIDRs()
		j.dnsServers()
		j.clusterDNS()
		j.network()
	}
	if len(sites) == 0 {
		return nil
	}
	j.site = Site{}
	j.skew(sites)
	j.overlap(sites)
	j.clocks(sites)
	return j.found
}

// JudgeNetwork is that part of Judge which is about whether pods of different clusters can reach one another.
func JudgeNetwork(sites []Site) []Finding {
	j := &judge{settings: Settings{Flat: true}}
	j.overlap(sites)
	for _, site := range sites {
		j.site = site
		j.network()
	}
	return j.found
}

// Worst returns the worst level among findings.
func Worst(found []Finding) Level {
	worst := OK
	rank := []Level{OK, Warning, Failed}
	for _, f := range found {
		if slices.Index(rank, f.Level) > slices.Index(rank, worst) {
			worst = f.Level
		}
	}
	return worst
}

// judge collects the findings.
type judge struct {
	settings Settings
	site     Site // the one being judged
	found    []Finding
}

func (j *judge) say(level Level, check, message, hint string) {
	j.found = append(j.found, Finding{Cluster: j.site.Cluster, Check: check, Level: level, Message: message, Hint: hint})
}

// unseen reports whether a check cannot be made for lack of rights, and adds a finding that says so.
func (j *judge) unseen(check string, what ...string) bool {
	for _, w := range what {
		if slices.Contains(j.site.Ground.NotLooked, w) {
			j.say(Warning, check, "not checked: no permission to list "+w,
				"to see the required permissions, run `quorate rbac --mode preflight`")
			return true
		}
	}
	return false
}

// distinct returns the values sorted and without duplicates.
func distinct[T cmp.Ordered](values []T) []T {
	out := slices.Clone(values)
	slices.Sort(out)
	return slices.Compact(out)
}
