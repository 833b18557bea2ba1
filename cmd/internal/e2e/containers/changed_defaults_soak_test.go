//go:build soak

package containers

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
)

// lastReleaseWithStaticDefault omits dynamic membership and data checks by default.
const lastReleaseWithStaticDefault = "ae066ec9"

// installMinimalEtcd lets the release install a topology that omits every changed default, and starts a client that writes.
func installMinimalEtcd(t *testing.T, name, extraSpec string) (d, released *etcdDeployment, c *workloadClient) {
	t.Helper()
	d = newEtcdDeployment(t, name)
	d.writeTopology(func(s *topologySettings) { s.Secure, s.ExtraSpec = true, extraSpec })
	released = (&postgresDeployment{etcdDeployment: d}).asCommit(lastReleaseWithStaticDefault).etcdDeployment
	released.mustApply()
	c = d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(50)
	return d, released, c
}

// templatesAndPods identifies the StatefulSets' update revisions and the members' pods.
func (d *etcdDeployment) templatesAndPods() []string {
	return lists.Map(clusterNames, func(cluster string) string {
		return d.mustKubectl(cluster, "-n", d.settings.Name, "get", "statefulset/"+d.settings.Name, "pod/"+d.firstPodName(), "-o",
			"jsonpath={.items[0].status.updateRevision} {.items[1].metadata.uid}")
	})
}

// expectDefaultsDeferred runs an apply that must leave the pod templates and the pods as they are.
func (d *etcdDeployment) expectDefaultsDeferred() {
	d.t.Helper()
	before := d.templatesAndPods()
	r := d.expectExit(17, "apply", "--auto-approve", "--output", "json")
	line, _, _ := strings.Cut(r.Stdout, "\n")
	var first struct{ Plan planner.Plan }
	assert.NilError(d.t, json.Unmarshal([]byte(line), &first))
	assert.Assert(d.t, first.Plan.DefaultsDeferredBy() != "", line)
	assert.DeepEqual(d.t, d.templatesAndPods(), before)
}

// expectNewDefaults runs one apply, during which Kubernetes must create exactly one pod for each member.
func (d *etcdDeployment) expectNewDefaults(c *workloadClient) {
	d.t.Helper()
	created := make([]func() []string, len(clusterNames))
	for i, cluster := range clusterNames {
		created[i] = d.watchCreatedMembers(cluster)
	}
	c.beginPhase("the new defaults")
	d.mustRunAndLog("apply", "--auto-approve")
	for i, cluster := range clusterNames {
		assert.Equal(d.t, len(created[i]()), 1, cluster)
		assert.Assert(d.t, strings.Contains(d.mustKubectl(cluster, "-n", d.settings.Name, "get", "pod", d.firstPodName(), "-o", "json"),
			"InitialCorruptCheck=true"))
	}
	d.expectMembersMatchTopology()
	d.expectEmptyPlan()
	assert.Equal(d.t, len(d.mustPlan().Defaults), 0)
	c.waitForWrites(20)
	assertNoWriteLossOrStall(d.t, c.stopAndCollectResults(), "the new defaults")
}

// watchCreatedMembers returns a function that ends the watch, and returns the UIDs of the members' pods that were created meanwhile.
func (d *etcdDeployment) watchCreatedMembers(cluster string) func() []string {
	pods, options := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name), metav1.ListOptions{}
	options.LabelSelector = "app.kubernetes.io/component=database"
	existing, err := pods.List(d.t.Context(), options)
	assert.NilError(d.t, err)
	options.ResourceVersion = existing.ResourceVersion
	watch, err := pods.Watch(d.t.Context(), options)
	assert.NilError(d.t, err)
	done := make(chan []string)
	go func() {
		created := map[string]bool{}
		for event := range watch.ResultChan() {
			if pod, isPod := event.Object.(*corev1.Pod); isPod && event.Type == "ADDED" {
				created[string(pod.UID)] = true
			}
		}
		done <- slices.Collect(maps.Keys(created))
	}()
	return func() []string { watch.Stop(); return <-done }
}

// The other commands and the eviction webhook work before the upgrade, also with the roles that the release printed.
func TestChangedDefaultsOfEtcd(t *testing.T) {
	d, released, c := installMinimalEtcd(t, "defaults", webhookSpec)
	for _, cluster := range clusterNames {
		for _, mode := range []string{"read-only", "apply"} {
			roles := released.expectExit(0, "rbac", "--mode", mode, "--cluster", cluster, "--group", mode).Stdout
			d.mustKubectl(cluster, "apply", "-f", d.writeScratchFile(roles))
		}
	}
	d.withRoles("read-only").waitForState("unseen") // it may not query the database
	d.withRoles("apply").mustRunAndLog("certs", "renew", "--auto-approve")
	assert.DeepEqual(t, lists.Map(d.mustPlan().Defaults, func(c planner.ChangedDefault) string { return c.Setting }), []string{
		"membership", "dataChecks", "dns.publish[].serve.inCluster.forwarderLimits", "evictionWebhook.failurePolicy",
		"GitOps deletion protection", "scaleInProtection",
	})

	c.beginPhase("a member is evicted, and stays down")
	node := d.mustKubectl("us1", "-n", d.settings.Name, "get", "pod", d.firstPodName(), "-o", "jsonpath={.spec.nodeName}")
	d.mustKubectl("us1", "drain", node, "--timeout=3m", "--pod-selector",
		"app.kubernetes.io/name=etcd,app.kubernetes.io/component=database")
	d.waitForState("exposed")
	d.mustKubectl("us1", "uncordon", node)
	d.waitForState("well")
	d.withMemberDown("us1", d.expectDefaultsDeferred)
	d.expectNewDefaults(c)
}

// withMemberDown keeps a member's pod from being scheduled, although its node accepts the pods of the DNS servers.
func (d *etcdDeployment) withMemberDown(cluster string, run func()) {
	d.t.Helper()
	const blocker = `{apiVersion: v1, kind: Pod, metadata: {name: blocker, labels: {role: blocker}}, spec: {nodeName: NODE,
terminationGracePeriodSeconds: 0, containers: [{name: c, image: "quorate.test/quorate:test", args: [sleep, 1h]}],
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname,
labelSelector: {matchLabels: {app.kubernetes.io/component: database}}}]}}}}`
	inNamespace := func(args ...string) string { return d.mustKubectl(cluster, append(args, "-n", d.settings.Name)...) }
	node := inNamespace("get", "pod", d.firstPodName(), "-o", "jsonpath={.spec.nodeName}")
	inNamespace("apply", "-f", d.writeScratchFile("---\n"+strings.Replace(blocker, "NODE", node, 1)))
	inNamespace("delete", "pod", d.firstPodName())
	d.waitForState("exposed")
	run()
	inNamespace("delete", "pod", "blocker", d.firstPodName()) // the scheduler would retry the pending pod only after five minutes
	d.waitForState("well")
}

func TestChangedDefaultsAfterLostVolume(t *testing.T) {
	d, _, c := installMinimalEtcd(t, "emptied", "")
	c.beginPhase("a disk is lost")
	d.deletePVCAndPod("us1", d.firstPodName())
	d.waitForState("exposed")
	d.expectDefaultsDeferred()
	replace := []string{"replace", "us1/" + d.firstPodName(), "--auto-approve"}
	assert.DeepEqual(t, d.refusalCodes(replace...), []string{"static-members"})

	before := d.containerIDsByReplica()
	d.writeTopology(func(s *topologySettings) { s.ExtraSpec, s.Timeout = "membership: dynamic", "2m" })
	assert.Assert(t, strings.Contains(d.expectExit(1, "apply", "--auto-approve").Stderr, "quorate replace us1/"+d.firstPodName()))
	d.mustRunAndLog(replace...)
	d.expectOnlyTheseTerminated(before, "us1/"+d.firstPodName())
	d.expectNewDefaults(c)
}

// The overlays are applied as a GitOps controller applies them, before any run has written the member lists.
func TestChangedDefaultsAfterSync(t *testing.T) {
	d, _, c := installMinimalEtcd(t, "synced", "")
	c.beginPhase("the sync")
	before, out := d.containerIDsByReplica(), filepath.Join(t.TempDir(), "rendered")
	d.expectExit(0, "render", "--out", out)
	for _, cluster := range clusterNames {
		d.mustKubectl(cluster, "apply", "--server-side", "--force-conflicts", "--field-manager", "kustomize-controller", "-k",
			filepath.Join(out, "overlays", cluster))
	}
	d.mustKubectl("us1", "-n", d.settings.Name, "delete", "pod", d.firstPodName())
	d.waitForState("outdated")
	d.expectOnlyTheseTerminated(before, "us1/"+d.firstPodName())
	d.expectNewDefaults(c)
}

// One apply updates the scripts, the configuration and the pod template, and brings the fixes that need a restart.
func TestChangedDefaultsOfPostgres(t *testing.T) {
	d := newPostgresDeployment(t, "minimal")
	released := d.asCommit(lastReleaseWithStaticDefault)
	released.install()
	d.connectionString = released.connectionString
	c := d.startClient("application")
	settings := lists.Map(d.mustPlan().Defaults, func(c planner.ChangedDefault) string { return c.Setting })
	assert.Assert(t, slices.Contains(settings, "profileRevision"), "%v", settings)

	c.beginPhase("the new defaults")
	created := lists.Map(clusterNames, d.watchCreatedMembers)
	d.applyRestartingEachOnce(d, "partition")
	for i, cluster := range clusterNames {
		assert.Equal(t, len(created[i]()), 1, cluster)
	}
	d.waitForDiagnosis("no restart is pending", diagnosedStatus.isWellAndRestarted)
	d.mustRunInPod("us1", "patronictl show-config | grep -x 'ttl: 20'")
	d.expectSetting("client_connection_check_interval", "10s")
	assert.Equal(t, len(d.mustPlan().Defaults), 0)
	expectNoLostCommit(c)
}
