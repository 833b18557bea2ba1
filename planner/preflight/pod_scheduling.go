package preflight

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// canScheduleOn reports whether the pod tolerates the node's taints and the node matches its selector and affinity. It ignores capacity.
func (p Pool) canScheduleOn(n regions.NodeHeadroom) bool {
	if findUntoleratedTaint(p.Pod, n) != "" {
		return false
	}
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels}}
	matches, err := nodeaffinity.NewRequiredNodeAffinity(p.Pod.NodeSelector, p.Pod.Affinity).Match(node)
	return matches && err == nil
}

// findUntoleratedTaint returns a taint that the pod does not tolerate, in kubectl's format, or "".
func findUntoleratedTaint(pod corev1.PodSpec, n regions.NodeHeadroom) string {
	for _, t := range n.Taints {
		taint := corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)}
		if !slices.ContainsFunc(pod.Tolerations, func(o corev1.Toleration) bool { return o.ToleratesTaint(klog.Logger{}, &taint, true) }) {
			return taint.ToString()
		}
	}
	return ""
}

func describeUntoleratedTaints(nodes []regions.NodeHeadroom, p Pool) string {
	var taints []string
	for _, n := range nodes {
		if taint := findUntoleratedTaint(p.Pod, n); taint != "" {
			taints = append(taints, taint)
		}
	}
	if len(taints) == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d of %d nodes have taints that the pods do not tolerate: %s)", len(taints), len(nodes),
		strings.Join(lists.SortedUnique(taints), ", "))
}

// schedulableNodes returns the nodes on which replicas of at least one pool may run.
func (ch *checker) schedulableNodes() []regions.NodeHeadroom {
	pools := ch.cluster.Pools
	if len(pools) == 0 {
		pools = []Pool{{}}
	}
	return slices.DeleteFunc(slices.Clone(ch.cluster.Resources.Nodes), func(n regions.NodeHeadroom) bool {
		return !slices.ContainsFunc(pools, func(p Pool) bool { return p.canScheduleOn(n) })
	})
}

// minPreStopSleepVersion is the first Kubernetes version that enables preStop.sleep by default (KEP-3960). Older API servers reject the
// pods.
const minPreStopSleepVersion = "v1.30"

func (ch *checker) checkPreStopSleep() {
	version := ch.cluster.Resources.ServerVersion
	if !semver.IsValid(version) || semver.Compare(semver.MajorMinor(version), minPreStopSleepVersion) >= 0 {
		return
	}
	if semver.Compare(semver.MajorMinor(version), regions.OldestKubernetesVersion) < 0 {
		ch.addFinding(Failed, "server-version", "the cluster runs Kubernetes "+texts.SafeValue(version)+", but quorate needs "+
			regions.OldestKubernetesVersion+" or newer", "upgrade the cluster")
		return
	}
	for _, p := range ch.cluster.Pools {
		for _, c := range slices.Concat(p.Pod.InitContainers, p.Pod.Containers) {
			if c.Lifecycle != nil && c.Lifecycle.PreStop != nil && c.Lifecycle.PreStop.Sleep != nil {
				ch.addFinding(Failed, "server-version", fmt.Sprintf("the cluster runs Kubernetes %s, but container %s of StatefulSet %s "+
					"requires %s or newer. The container uses a lifecycle.preStop.sleep hook, which older API servers reject by default "+
					"(KEP-3960)", version, c.Name, p.Name, minPreStopSleepVersion),
					"upgrade the cluster. If the image has a \"sleep\" command, you can instead replace the hook with preStop.exec")
			}
		}
	}
}
