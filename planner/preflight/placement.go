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

	"quorate.dev/quorate/regions"
)

// accepts reports whether the pod tolerates the node's taints and the node matches its selector and affinity. It ignores capacity.
func (p Pool) accepts(n regions.NodeRoom) bool {
	if untolerated(p.Pod, n) != "" {
		return false
	}
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels}}
	asked, err := nodeaffinity.NewRequiredNodeAffinity(p.Pod.NodeSelector, p.Pod.Affinity).Match(node)
	return asked && err == nil
}

// untolerated returns a taint that the pod does not tolerate, in kubectl's format, or "".
func untolerated(pod corev1.PodSpec, n regions.NodeRoom) string {
	for _, t := range n.Taints {
		taint := corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)}
		if !slices.ContainsFunc(pod.Tolerations, func(o corev1.Toleration) bool { return o.ToleratesTaint(klog.Logger{}, &taint, true) }) {
			return taint.ToString()
		}
	}
	return ""
}

func keptAway(nodes []regions.NodeRoom, p Pool) string {
	var taints []string
	for _, n := range nodes {
		if taint := untolerated(p.Pod, n); taint != "" {
			taints = append(taints, taint)
		}
	}
	if len(taints) == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d of %d nodes have taints that the pods do not tolerate: %s)", len(taints), len(nodes),
		strings.Join(distinct(taints), ", "))
}

// usable returns the nodes on which replicas of at least one pool may run.
func (j *judge) usable() []regions.NodeRoom {
	pools := j.site.Pools
	if len(pools) == 0 {
		pools = []Pool{{}}
	}
	return slices.DeleteFunc(slices.Clone(j.site.Ground.Nodes), func(n regions.NodeRoom) bool {
		return !slices.ContainsFunc(pools, func(p Pool) bool { return p.accepts(n) })
	})
}

// sleepVersion is the first Kubernetes version that enables preStop.sleep by default (KEP-3960). Older API servers reject the pods.
const sleepVersion = "v1.30"

func (j *judge) sleeps() {
	version := j.site.Ground.ServerVersion
	if !semver.IsValid(version) || semver.Compare(semver.MajorMinor(version), sleepVersion) >= 0 {
		return
	}
	for _, p := range j.site.Pools {
		for _, c := range slices.Concat(p.Pod.InitContainers, p.Pod.Containers) {
			if c.Lifecycle != nil && c.Lifecycle.PreStop != nil && c.Lifecycle.PreStop.Sleep != nil {
				j.say(Failed, "server-version", fmt.Sprintf("the cluster runs Kubernetes %s, but container %s of StatefulSet %s "+
					"requires %s or newer. The container uses a lifecycle.preStop.sleep hook, which older API servers reject by default "+
					"(KEP-3960)", version, c.Name, p.Name, sleepVersion),
					"upgrade the cluster. If the image has a \"sleep\" command, you can instead replace the hook with preStop.exec")
			}
		}
	}
}
