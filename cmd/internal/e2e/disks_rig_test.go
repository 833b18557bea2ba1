package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/planner"
)

const exitFailed = 1

// makesClass copies fast-ssd in every cluster, so that the test can modify the copy.
func (b *bank) makesClass(name string) {
	b.t.Helper()
	for _, client := range b.sandbox.clients {
		class, err := client.StorageV1().StorageClasses().Get(b.t.Context(), "fast-ssd", metav1.GetOptions{})
		assert.NilError(b.t, err)
		class.ObjectMeta = metav1.ObjectMeta{Name: name}
		_, err = client.StorageV1().StorageClasses().Create(b.t.Context(), class, metav1.CreateOptions{})
		assert.NilError(b.t, err)
	}
}

func (b *bank) changesClass(cluster, patch string) {
	b.t.Helper()
	_, err := b.sandbox.clients[cluster].StorageV1().StorageClasses().Patch(b.t.Context(), b.settings.Class, types.MergePatchType,
		[]byte(patch), metav1.PatchOptions{})
	assert.NilError(b.t, err)
}

// drivesAs sets a sandbox annotation on the deployment's StorageClass.
func (b *bank) drivesAs(cluster, key, value string) {
	b.t.Helper()
	b.changesClass(cluster, fmt.Sprintf(`{"metadata": {"annotations": {"sandbox.quorate.dev/%s": %q}}}`, key, value))
}

// enlarges sets the requested size of the PVC named cluster/pvc, as `kubectl patch` would.
func (b *bank) enlarges(name, size string) {
	b.t.Helper()
	cluster, claim, _ := strings.Cut(name, "/")
	_, err := b.sandbox.clients[cluster].CoreV1().PersistentVolumeClaims(b.settings.Name).Patch(b.t.Context(), claim, types.MergePatchType,
		fmt.Appendf(nil, `{"spec": {"resources": {"requests": {"storage": %q}}}}`, size),
		metav1.PatchOptions{FieldManager: "kubectl-patch"})
	assert.NilError(b.t, err)
}

// claimSizes returns the capacity and requested size of each PVC, such as "1Gi of 2Gi", keyed by cluster/pvc.
func (b *bank) claimSizes() map[string]string {
	b.t.Helper()
	out := map[string]string{}
	for cluster, client := range b.sandbox.clients {
		claims, err := client.CoreV1().PersistentVolumeClaims(b.settings.Name).List(b.t.Context(), metav1.ListOptions{})
		assert.NilError(b.t, err)
		for _, c := range claims.Items {
			out[cluster+"/"+c.Name] = fmt.Sprintf("%s of %s", c.Status.Capacity.Storage(), c.Spec.Resources.Requests.Storage())
		}
	}
	return out
}

func tally(sizes map[string]string) map[string]int {
	out := map[string]int{}
	for _, size := range sizes {
		out[size]++
	}
	return out
}

func (b *bank) setUIDs() map[string]types.UID {
	b.t.Helper()
	out := map[string]types.UID{}
	for _, cluster := range clusterNames {
		out[cluster] = b.statefulSet(cluster).UID
	}
	return out
}

// remade returns the replicas that had more than one pod, sorted.
func remade(recorded *podwatch.Recorder) []string {
	var out []string
	for replica, pods := range recorded.Born() {
		if pods > 1 {
			out = append(out, replica)
		}
	}
	slices.Sort(out)
	return out
}

// expectGrown checks that all nine PVCs and the templates of the recreated StatefulSets have the size, and that the plan is empty.
func (b *bank) expectGrown(size string, former map[string]types.UID) {
	b.t.Helper()
	assert.DeepEqual(b.t, tally(b.claimSizes()), map[string]int{size + " of " + size: 9})
	b.expectRemade(size, former)
	b.expectSettled()
}

// expectRemade checks that all StatefulSets have new UIDs and the given storage size, and that the plan is empty.
func (b *bank) expectRemade(size string, former map[string]types.UID) {
	b.t.Helper()
	for _, cluster := range clusterNames {
		set := b.statefulSet(cluster)
		assert.Assert(b.t, set.UID != former[cluster], cluster)
		assert.Equal(b.t, set.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests.Storage().String(), size)
	}
	b.expectEmpty()
}

// awaitRefusal waits until the plan has this refusal for exactly these clusters, because admission sees StorageClass and quota changes
// asynchronously. It then checks that apply is refused too.
func (b *bank) awaitRefusal(code string, clusters ...string) {
	b.t.Helper()
	var want, got []string
	for _, cluster := range slices.Sorted(slices.Values(clusters)) {
		want = append(want, cluster+" "+code)
	}
	defer func() { assert.Check(b.t, slices.Equal(got, want), "refusals: %q", got) }()
	b.await("refusal "+code, func(context.Context) (bool, error) {
		plan, err := planner.Decode([]byte(b.quorate("plan", "--output", "json").stdout))
		if err != nil {
			return false, err
		}
		got = nil
		for _, r := range plan.Refusals {
			got = append(got, r.Cluster+" "+r.Code)
		}
		slices.Sort(got)
		return slices.Equal(got, want), nil
	})
	b.expect(12, "apply", "--auto-approve")
}

// patchesOwn patches the object that is named after the deployment.
func (b *bank) patchesOwn(cluster, resource, patch string) {
	b.t.Helper()
	client := b.sandbox.clients[cluster].CoreV1().RESTClient()
	if resource == "statefulsets" {
		client = b.sandbox.clients[cluster].AppsV1().RESTClient()
	}
	request := client.Patch(types.StrategicMergePatchType).Namespace(b.settings.Name).Resource(resource).Name(b.settings.Name)
	assert.NilError(b.t, request.Body([]byte(patch)).Do(b.t.Context()).Error())
}

// keeps blocks the deletion of the deployment's StatefulSet or Service.
func (b *bank) keeps(cluster, resource string) {
	b.t.Helper()
	b.patchesOwn(cluster, resource, `{"metadata": {"finalizers": ["example.com/slow"]}}`)
}

func (b *bank) letsGo(cluster, resource string) {
	b.t.Helper()
	b.patchesOwn(cluster, resource, `{"metadata": {"$deleteFromPrimitiveList/finalizers": ["example.com/slow"]}}`)
}

// outlasts runs a command, removes the finalizer once the command waits for it, and expects success.
func (b *bank) outlasts(cluster, resource string, args ...string) {
	b.t.Helper()
	run := b.start(args...)
	run.WaitFor(b.t, "", "example.com/slow")
	b.letsGo(cluster, resource)
	assert.Equal(b.t, run.Wait(), 0, run.Output())
}

// killedAfter runs a command and kills it when an API server returns status for a request of this kind (see requestKind), before the
// command receives the response.
func (b *bank) killedAfter(kind string, status int, args ...string) {
	b.t.Helper()
	through := *b
	var run running
	var killed atomic.Bool
	started := make(chan struct{})
	for _, server := range through.proxied().servers {
		server.ModifyResponse = func(answer *http.Response) error {
			if requestKind(answer.Request) != kind || answer.StatusCode != status {
				return nil
			}
			<-started
			killed.Store(true)
			return errors.Join(errors.New("killed"), run.Signal(syscall.SIGKILL))
		}
	}
	run = through.start(args...)
	close(started)
	run.Wait()
	assert.Assert(b.t, killed.Load(), "the run exited without %s:\n%s", kind, run.Output())
}
