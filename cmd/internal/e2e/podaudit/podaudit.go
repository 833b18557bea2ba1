// Package podaudit records the pod events of a deployment in all clusters, and audits a run's journal against them. Start with
// StartRecording and Recorder.AssertOneDownAtATime.
package podaudit

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	toolscache "k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"

	"quorate.dev/quorate/planner/rollout/journal"
)

// Event is a pod watch event, reduced to the replica's availability.
type Event struct {
	ResourceVersion uint64 // orders the events within one cluster
	Pod             string
	UID             string
	Ready           bool
	Deleted         bool
	Image           string
	ObservedAt      time.Time // for messages only
}

// Recorder stores every pod event of a namespace in all clusters. The watches have no common clock, so checks use the resourceVersions
// that the engine journaled with each write, never timestamps.
type Recorder struct {
	mu     sync.Mutex
	events map[string][]Event // by cluster, in resourceVersion order
	stop   context.CancelFunc
	done   sync.WaitGroup
}

// StartRecording watches the pods of a namespace until Close is called or the test finishes. clients is keyed by cluster name.
func StartRecording(t testing.TB, clients map[string]kubernetes.Interface, namespace string) *Recorder {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	r := &Recorder{events: map[string][]Event{}, stop: cancel}
	for cluster, client := range clients {
		r.events[cluster] = nil
		pods := client.CoreV1().Pods(namespace)
		list, err := pods.List(ctx, metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for i := range list.Items {
			r.addEvent(cluster, &list.Items[i], true)
		}
		w, err := watchtools.NewRetryWatcherWithContext(ctx, list.ResourceVersion, &toolscache.ListWatch{
			WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) { return pods.Watch(ctx, o) },
		})
		if err != nil {
			t.Fatal(err)
		}
		r.done.Go(func() { r.consumeWatch(cluster, w) })
	}
	t.Cleanup(r.Close)
	return r
}

// Close stops the watches.
func (r *Recorder) Close() { r.stop(); r.done.Wait() }

func (r *Recorder) consumeWatch(cluster string, w watch.Interface) {
	for event := range w.ResultChan() {
		if pod, ok := event.Object.(*corev1.Pod); ok {
			r.addEvent(cluster, pod, event.Type != watch.Deleted)
		}
	}
}

func (r *Recorder) addEvent(cluster string, pod *corev1.Pod, exists bool) {
	version, err := strconv.ParseUint(pod.ResourceVersion, 10, 64)
	if err != nil {
		panic(err) // Kubernetes 1.37 guarantees numeric resourceVersions (KEP-5504)
	}
	e := Event{ResourceVersion: version, Pod: pod.Name, UID: string(pod.UID), ObservedAt: time.Now(), Image: pod.Spec.Containers[0].Image}
	e.Deleted = !exists
	e.Ready = exists && pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events[cluster] = append(r.events[cluster], e)
}

// Events returns the events of one cluster so far.
func (r *Recorder) Events(cluster string) []Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.events[cluster])
}

// PodCountsByReplica returns the number of pods that each replica has had, keyed by cluster/pod. It is 1 if the pod was never recreated.
func (r *Recorder) PodCountsByReplica() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	seen, counts := map[string]bool{}, map[string]int{}
	for cluster, events := range r.events {
		for _, e := range events {
			if !seen[e.UID] {
				seen[e.UID] = true
				counts[cluster+"/"+e.Pod]++
			}
		}
	}
	return counts
}

func (r *Recorder) clusterNames() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.events))
}

// replicasDownAt returns the replicas of a cluster that were not ready at a resourceVersion. Removed replicas count until their pods are
// deleted.
func (r *Recorder) replicasDownAt(cluster string, version uint64, removed map[string]bool) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	up := map[string]bool{}
	for _, e := range r.events[cluster] {
		if e.ResourceVersion <= version {
			up[e.Pod] = e.Ready || e.Deleted && removed[cluster+"/"+e.Pod]
		}
	}
	var down []string
	for pod, isUp := range up {
		if !isUp {
			down = append(down, cluster+"/"+pod)
		}
	}
	slices.Sort(down)
	return down
}

// MaxConcurrentlyDown returns the most replicas of a cluster that were not ready at once.
func (r *Recorder) MaxConcurrentlyDown(cluster string) int {
	return r.maxConcurrentlyDown(cluster, nil)
}

func (r *Recorder) maxConcurrentlyDown(cluster string, removed map[string]bool) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	up, maxDown := map[string]bool{}, 0
	for _, e := range r.events[cluster] {
		up[e.Pod] = e.Ready || e.Deleted && removed[cluster+"/"+e.Pod]
		down := 0
		for _, isUp := range up {
			if !isUp {
				down++
			}
		}
		maxDown = max(maxDown, down)
	}
	return maxDown
}

// AssertOneDownAtATime checks that whenever the engine decided to take a replica down, all other replicas in all clusters were ready at the
// resourceVersions that it had read. It also checks that no cluster ever had more than one replica down. It returns the disrupted
// replicas in order.
func (r *Recorder) AssertOneDownAtATime(t testing.TB, entries []journal.Entry) []string {
	t.Helper()
	var order []string
	removed := map[string]bool{}
	for _, e := range entries {
		if e.Event != journal.StepIntended || !slices.Contains(disruptiveStepKinds(), e.Kind) {
			continue
		}
		target, isDisruptive := disruptedReplica(e.Step)
		if !isDisruptive || r.isRestartAfterRemount(e, target) {
			continue
		}
		order, removed[target] = append(order, target), removed[target] || e.Kind == "shrink"
		for _, cluster := range r.clusterNames() {
			version, err := strconv.ParseUint(e.Seen[cluster]["pods"], 10, 64)
			if err != nil {
				t.Errorf("%s was decided on without a picture of %s: %v", e.Step, cluster, e.Seen)
				continue
			}
			for _, down := range r.replicasDownAt(cluster, version, removed) {
				if down != target {
					t.Errorf("%s was decided on while %s was down (at resourceVersion %d)", e.Step, down, version)
				}
			}
		}
	}
	for _, cluster := range r.clusterNames() {
		if maxDown := r.maxConcurrentlyDown(cluster, removed); maxDown > 1 {
			t.Errorf("%s: %d replicas were down at once", cluster, maxDown)
		}
	}
	return slices.Compact(order) // a leadership transfer journals a separate intent for the same replica
}

// isRestartAfterRemount reports whether e is the intent that a remount journals while its replica is down, to scale up the recreated
// StatefulSet.
func (r *Recorder) isRestartAfterRemount(e journal.Entry, target string) bool {
	cluster, _, _ := strings.Cut(target, "/")
	version, err := strconv.ParseUint(e.Seen[cluster]["pods"], 10, 64)
	return e.Kind == "remount" && err == nil && slices.Contains(r.replicasDownAt(cluster, version, nil), target)
}

// disruptiveStepKinds returns the kinds of steps that take a replica down, decommission it or delete it.
func disruptiveStepKinds() []string {
	return []string{"partition", "replace", "restart", "remount", "remove", "shrink", "disk"}
}

// disruptedReplica parses a step ID such as <cluster>/partition/<pod>, and returns cluster/pod.
func disruptedReplica(step string) (string, bool) {
	parts := strings.Split(step, "/")
	if len(parts) != 3 || !slices.Contains(disruptiveStepKinds(), parts[1]) {
		return "", false
	}
	return parts[0] + "/" + parts[2], true
}
