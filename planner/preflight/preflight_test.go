package preflight

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"
	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	"quorate.dev/quorate/regions"
)

func newHealthyClusters() []TargetCluster {
	newCluster := func(name, cidr string) TargetCluster {
		var nodes []regions.NodeHeadroom
		platform := regions.Platform{DriversListed: true, NodeDrivers: map[string][]string{}}
		for _, zone := range []string{"a", "b", "c"} {
			platform.NodeDrivers[name+zone] = []string{"disks"}
			nodes = append(nodes, regions.NodeHeadroom{
				Name: name + zone, Zone: name + "-" + zone, PodCIDRs: []string{cidr}, CPU: 4000, Memory: 16 << 30, Pods: 110,
			})
		}
		return TargetCluster{
			ZoneCopy: regions.ZoneCopied, Cluster: name, Mode: "apply", Zones: []string{name + "-a", name + "-b", name + "-c"},
			Pools: []Pool{{
				Name: "db", Replicas: 3, CPU: 2000, Memory: 8 << 30, Limits: ComputeResources{2000, 8 << 30},
				Containers: []ComputeResources{{2000, 8 << 30}},
				OnePerNode: true, PVCTemplates: []PVCTemplate{{"data", "fast", 100 << 30}},
			}},
			Resources: regions.ClusterResources{
				Cluster: name, ServerVersion: "v1.37.2", Nodes: nodes, ClockError: time.Second / 2, Platform: platform,
				StorageClasses: []regions.StorageClass{{
					Name: "fast", Provisioner: "disks", Default: true, Expandable: true, LateBinding: true,
				}},
			},
		}
	}
	return []TargetCluster{newCluster("one", "10.1.0.0/16"), newCluster("two", "10.2.0.0/16")}
}

// formatProblemFindings returns the findings that are not OK, as "cluster/check level: message".
func formatProblemFindings(found []Finding) []string {
	var out []string
	for _, f := range found {
		if f.Level != OK {
			out = append(out, f.Cluster+"/"+f.Check+" "+string(f.Level)+": "+f.Message)
		}
	}
	return out
}

func TestClusterFindings(t *testing.T) {
	t.Parallel()
	few := int64(1000)
	var out strings.Builder
	for _, test := range []struct {
		name   string
		change func(a, b *TargetCluster)
		want   []string // the findings that are not ok, in order
	}{
		{"sound", func(*TargetCluster, *TargetCluster) {}, nil},
		{"too old", func(a, _ *TargetCluster) {
			a.Resources.ServerVersion = "v1.34.9"
		}, []string{"one/server-version failed", "/version-skew warning"}},
		{"zones not copied", func(a, _ *TargetCluster) { a.ZoneCopy = regions.ZoneNotCopied }, []string{"one/zone-copy failed"}},
		{"copying not known", func(a, _ *TargetCluster) { a.ZoneCopy, a.ZoneCopyUnknown = "", "why" }, []string{"one/zone-copy warning"}},
		{"one minor apart", func(a, _ *TargetCluster) { a.Resources.ServerVersion = "v1.36.0-gke.1" }, nil},
		{"two minors apart", func(a, _ *TargetCluster) { a.Resources.ServerVersion = "v1.35.1" }, []string{"/version-skew warning"}},
		{"odd version", func(a, _ *TargetCluster) { a.Resources.ServerVersion = "x" }, []string{"one/server-version warning"}},
		{"a right missing", func(a, _ *TargetCluster) { a.Lacking = []string{"get x"} }, []string{"one/rights failed"}},
		{"pods admitted", func(a, _ *TargetCluster) { a.Trials = []regions.PodAdmissionResult{{}} }, nil},
		{
			"pods refused", func(a, _ *TargetCluster) { a.Trials = []regions.PodAdmissionResult{{Refused: "why"}, {}} },
			[]string{"one/pod-security failed"},
		},
		{
			"pods not tried", func(a, _ *TargetCluster) { a.Trials = []regions.PodAdmissionResult{{Unknown: "why"}, {}} },
			[]string{"one/pod-security warning"},
		},
		{"DNS without an entry", func(a, b *TargetCluster) {
			a.DNS, b.DNS = &ClusterDNS{Program: "kube-dns"}, &ClusterDNS{Program: "CoreDNS", Direct: true}
		}, nil},
		{"DNS not seen", func(a, _ *TargetCluster) { a.DNS = &ClusterDNS{Unknown: "why"} }, []string{"one/cluster-dns warning"}},
		{"DNS not recognised", func(a, _ *TargetCluster) { a.DNS = &ClusterDNS{} }, []string{"one/cluster-dns warning"}},
		{"no class", func(a, _ *TargetCluster) { a.Resources.StorageClasses = nil }, []string{"one/storage-class failed"}},
		{"no default", func(a, _ *TargetCluster) {
			a.Pools[0].PVCTemplates[0].Class = ""
			a.Resources.StorageClasses[0].Default = false
		}, []string{"one/storage-class failed"}},
		{"the default", func(a, _ *TargetCluster) { a.Pools[0].PVCTemplates[0].Class = "" }, nil},
		{"early, never growing", func(a, _ *TargetCluster) {
			a.Resources.StorageClasses[0].LateBinding, a.Resources.StorageClasses[0].Expandable = false, false
		}, []string{"one/storage-class warning", "one/storage-class warning"}},
		{"no node in a zone", func(a, _ *TargetCluster) { a.Zones[2] = "one-z" }, []string{"one/zones failed"}},
		{"no label", func(a, _ *TargetCluster) { a.Resources.Nodes[0].Zone = "" }, []string{"one/zones failed", "one/zones failed"}},
		{"no room", func(a, _ *TargetCluster) { a.Resources.Nodes[1].CPU = 1999 }, []string{"one/capacity failed"}},
		{"overdrawn", func(a, _ *TargetCluster) { a.Resources.Nodes[1].Memory = -1 }, []string{"one/capacity failed"}},
		{"no room yet", func(a, _ *TargetCluster) {
			a.Resources.Nodes, a.Resources.Scaler = a.Resources.Nodes[:1], "Karpenter"
		}, []string{"one/zones warning", "one/zones warning", "one/capacity warning"}},
		{"no node yet", func(a, _ *TargetCluster) { a.Resources.Nodes, a.Resources.Scaler = nil, "GKE Autopilot" }, []string{
			"one/storage-class warning", "one/zones warning", "one/zones warning", "one/zones warning", "one/capacity warning",
		}},
		{"a taint", func(a, _ *TargetCluster) {
			a.Resources.Nodes[1].Taints = []regions.Taint{{Key: "dedicated", Value: "db", Effect: "NoSchedule"}}
		}, []string{"one/zones failed", "one/capacity failed"}},
		{"a taint that is tolerated", func(a, _ *TargetCluster) {
			a.Resources.Nodes[1].Taints = []regions.Taint{{Key: "dedicated", Value: "db", Effect: "NoSchedule"}}
			a.Pools[0].Pod.Tolerations = []corev1.Toleration{{Key: "dedicated", Operator: corev1.TolerationOpExists}}
		}, nil},
		{"other nodes are asked for", func(a, _ *TargetCluster) {
			a.Resources.Nodes[0].Labels = map[string]string{"pool": "db"}
			a.Pools[0].Pod.NodeSelector = map[string]string{"pool": "db"}
		}, []string{"one/zones failed", "one/zones failed", "one/capacity failed"}},
		{"a sleep before 1.30", func(a, b *TargetCluster) {
			a.Resources.ServerVersion, b.Resources.ServerVersion = "v1.29.9-gke.1", "v1.30.0-eks-1"
			for _, s := range []*TargetCluster{a, b} {
				sleep := &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: 5}}}
				s.Pools[0].Pod.Containers = []corev1.Container{{Name: "db", Lifecycle: sleep}}
			}
		}, []string{"one/server-version failed", "one/server-version failed", "two/server-version failed"}},
		{
			"crowded zones", func(a, _ *TargetCluster) { a.Pools[0].OnePerNode, a.Resources.Nodes[1].Pods = false, 0 },
			[]string{"one/capacity warning"},
		},
		{"pinned to a full zone", func(a, _ *TargetCluster) {
			a.Pools[0].OnePerNode, a.Pools[0].Zones = false, []string{"one-a"}
		}, []string{"one/capacity failed"}},
		{"already scheduled", func(a, _ *TargetCluster) { a.Pools[0].Replicas, a.Resources.Nodes[1].CPU = 0, 0 }, nil},
		{"quota", func(a, _ *TargetCluster) {
			a.Resources.Quotas = []regions.Quota{
				{Name: "q", Resource: "requests.cpu", Hard: 7000, Used: 1001},
				{Name: "q", Resource: "pods", Hard: 4, Used: 1},
				{Name: "q", Resource: "count/x", Hard: 0},
			}
		}, []string{"one/quota failed"}},
		{"storage quota", func(a, _ *TargetCluster) {
			a.Resources.Quotas = []regions.Quota{{Name: "q", Resource: "requests.storage", Hard: 299 << 30}}
		}, []string{"one/quota failed"}},
		{"quota of the StorageClass", func(a, _ *TargetCluster) {
			a.Pools[0].PVCTemplates[0].Class = ""
			a.Resources.Quotas = []regions.Quota{
				{Name: "q", Resource: "fast.storageclass.storage.k8s.io/requests.storage", Hard: 299 << 30},
				{Name: "q", Resource: "slow.storageclass.storage.k8s.io/persistentvolumeclaims", Hard: 0},
			}
		}, []string{"one/quota failed"}},
		{"limit range for PVCs", func(a, _ *TargetCluster) {
			a.Resources.Limits = []regions.Limit{{Name: "l", Resource: "storage", Min: new(int64(200 << 30))}}
		}, []string{"one/limit-range failed"}},
		{"limit range", func(a, _ *TargetCluster) {
			a.Resources.Limits = []regions.Limit{{Name: "l", Resource: "cpu", Max: &few}}
		}, []string{"one/limit-range failed"}},
		{"same pod ranges of nodes", func(a, b *TargetCluster) {
			a.Resources.Nodes[0].PodCIDRs = []string{"10.2.4.0/24"}
		}, []string{"/pod-addresses warning"}},
		{"same declared ranges", func(a, b *TargetCluster) {
			a.PodCIDRs, b.PodCIDRs = []string{"fd00::/48"}, []string{"fd00::/64"}
		}, []string{"/pod-addresses failed"}},
		{"clock skew within the limit", func(a, _ *TargetCluster) { a.Resources.Clock = 1500 * time.Millisecond }, nil},
		{"clocks apart", func(a, _ *TargetCluster) { a.Resources.Clock = -1510 * time.Millisecond }, []string{"/clocks warning"}},
		{"may see nothing", func(a, _ *TargetCluster) {
			a.Resources.Forbidden = []string{"limit ranges", "nodes", "pods of all namespaces", "quotas", "storage classes"}
		}, []string{
			"one/storage-class warning", "one/zones warning", "one/capacity warning", "one/quota warning", "one/limit-range warning",
		}},
	} {
		clusters := newHealthyClusters()
		test.change(&clusters[0], &clusters[1])
		assertProblemFindings(t, &out, test.name, RunChecks(Settings{ZoneLabels: true, Flat: true}, clusters), test.want)
	}
	golden.Assert(t, out.String(), "findings.golden")
}

// assertProblemFindings expects exactly the wanted checks not to be OK, and writes their messages to out.
func assertProblemFindings(t *testing.T, out *strings.Builder, name string, found []Finding, want []string) {
	t.Helper()
	var got []string
	for _, f := range found {
		if f.Level != OK {
			got = append(got, f.Cluster+"/"+f.Check+" "+string(f.Level))
			fmt.Fprintf(out, "%s: %s/%s %s: %s (%s)\n", name, f.Cluster, f.Check, f.Level, f.Message, f.Hint)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestEveryProblemHasAHint(t *testing.T) {
	t.Parallel()
	clusters := newHealthyClusters()
	clusters[0].Resources = regions.ClusterResources{Clock: time.Hour}
	clusters[0].Lacking, clusters[0].PodCIDRs, clusters[1].PodCIDRs = []string{"x"}, []string{"10.0.0.0/8"}, []string{"10.0.0.0/8"}
	found := RunChecks(Settings{ZoneLabels: true, Flat: true}, clusters)
	if WorstLevel(found) != Failed || len(formatProblemFindings(found)) < 6 {
		t.Errorf("too few problems found: %q", formatProblemFindings(found))
	}
	for _, f := range found {
		if (f.Level == OK) != (f.Hint == "") {
			t.Errorf("%+v: a finding must have a hint if and only if it is not ok", f)
		}
	}
}

func TestFitCountMatchesSequentialScheduling(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		node := rapid.Custom(func(t *rapid.T) regions.NodeHeadroom {
			return regions.NodeHeadroom{
				CPU: rapid.Int64Range(-5, 40).Draw(t, "cpu"), Memory: rapid.Int64Range(-5, 40).Draw(t, "memory"),
				Pods: rapid.Int64Range(-1, 8).Draw(t, "pods"),
			}
		})
		nodes := rapid.SliceOfN(node, 0, 5).Draw(t, "nodes")
		pool := Pool{
			CPU: rapid.Int64Range(0, 9).Draw(t, "cpu"), Memory: rapid.Int64Range(0, 9).Draw(t, "memory"),
			OnePerNode: rapid.Bool().Draw(t, "apart"),
		}
		if got, want := CountFittingReplicas(nodes, pool), countScheduledSequentially(slices.Clone(nodes), pool); got != want {
			t.Fatalf("capacity for %d, but %d were placed", got, want)
		}
	})
}

func countScheduledSequentially(nodes []regions.NodeHeadroom, p Pool) int64 {
	var count int64
	taken := map[int]bool{}
	for {
		at := slices.IndexFunc(nodes, func(n regions.NodeHeadroom) bool {
			return n.Pods >= 1 && (p.CPU == 0 || n.CPU >= p.CPU) && (p.Memory == 0 || n.Memory >= p.Memory)
		})
		if at < 0 {
			return count
		}
		if p.OnePerNode && taken[at] {
			nodes[at].Pods = 0
			continue
		}
		taken[at] = true
		nodes[at].Pods--
		nodes[at].CPU -= p.CPU
		nodes[at].Memory -= p.Memory
		count++
	}
}

func TestNoFindingsWithoutClusters(t *testing.T) {
	t.Parallel()
	if found := RunChecks(Settings{Flat: true}, nil); len(found) > 0 {
		t.Errorf("found %+v", found)
	}
}
