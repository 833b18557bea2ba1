//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

const webhookSpec = `evictionWebhook: {image: "quorate.test/quorate:test"}`

// startTwoNodeSandbox starts clusters with two nodes, each in its own availability zone.
func startTwoNodeSandbox(t *testing.T, name string) *containerSandbox {
	t.Helper()
	skipUnlessConfigured(t)
	stopSharedSandbox() // two sandboxes overload a small machine
	sandbox := newContainerSandbox(name)
	sandbox.nodes = 2
	t.Cleanup(sandbox.stop)
	assert.NilError(t, sandbox.startClusters())
	for _, cidrs := range sandbox.podCIDRs { // the first node's range is the start of the cluster's
		cidrs[0] = strings.Replace(cidrs[0], "/24", "/22", 1)
	}
	return sandbox
}

// newDrainDeployment has a second node in each cluster, so that an evicted pod has somewhere to go.
func newDrainDeployment(t *testing.T, name string) *etcdDeployment {
	t.Helper()
	d := newEtcdDeploymentIn(t, startTwoNodeSandbox(t, name), name)
	t.Cleanup(func() {
		for _, cluster := range clusterNames {
			if t.Failed() {
				t.Log(d.webhookLog(cluster))
			}
		}
	})
	return d
}

func (d *etcdDeployment) webhookLog(cluster string) string {
	log, err := subprocess.Output(exec.Command(binaryPaths.kubectl, "--kubeconfig", d.sandbox.kubeconfig, "--context", cluster, "-n",
		d.settings.Name, "logs", "-l", "app.kubernetes.io/component="+regions.EvictionWebhookComponent, "--tail=40", "--prefix"))
	return fmt.Sprintln(log, err)
}

// replicaPod returns an empty pod if there is none.
func (d *etcdDeployment) replicaPod(cluster string) *corev1.Pod {
	pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.firstPodName(), metav1.GetOptions{})
	if err != nil {
		return &corev1.Pod{}
	}
	return pod
}

// nodeDrain is a `kubectl drain` of the node with a cluster's replica.
type nodeDrain struct {
	*subprocess.Process
	d             *etcdDeployment
	cluster, node string
	// admitted is how many requests the webhook had admitted before, or -1 if there is no webhook.
	admitted int
}

func (d *etcdDeployment) startDrain(cluster string, flags ...string) nodeDrain {
	node, admitted := d.replicaPod(cluster).Spec.NodeName, -1
	if strings.Contains(d.mustKubectl(cluster, "get", "validatingwebhookconfigurations"), regions.EvictionWebhookName(d.settings.Name)) {
		admitted = podaudit.CountWebhookCalls(d.t, d.sandbox.clients[cluster]).Admitted
	}
	return nodeDrain{subprocess.Start(d.t, exec.CommandContext(d.t.Context(), binaryPaths.kubectl, append([]string{
		"--kubeconfig", d.sandbox.kubeconfig, "--context", cluster, "drain", node, "--ignore-daemonsets", "--delete-emptydir-data",
		"--timeout=8m",
	}, flags...)...)), d, cluster, node, admitted}
}

func (n nodeDrain) finish() {
	n.d.t.Helper()
	assert.Equal(n.d.t, n.Wait(), 0, n.Output())
	n.d.t.Log(n.Output())
	calls := podaudit.CountWebhookCalls(n.d.t, n.d.sandbox.clients[n.cluster])
	assert.Assert(n.d.t, calls.Admitted > n.admitted, "the replica in %s was evicted without an admission: %+v", n.cluster, calls)
	n.d.mustKubectl(n.cluster, "uncordon", n.node)
}

// drainAllClusters returns the most replicas that were down at once. A replica is down from its eviction until its next pod is ready.
func (d *etcdDeployment) drainAllClusters(flags ...string) (mostDown int) {
	d.t.Helper()
	uids, isBack := map[string][]types.UID{}, map[string]bool{}
	var running []nodeDrain
	for _, cluster := range clusterNames {
		uids[cluster], running = []types.UID{d.replicaPod(cluster).UID}, append(running, d.startDrain(cluster, flags...))
	}
	for deadline := time.Now().Add(9 * time.Minute); len(running) > 0 || len(isBack) < len(uids); time.Sleep(300 * time.Millisecond) {
		assert.Assert(d.t, time.Now().Before(deadline), "replicas that are back: %v", isBack)
		down := 0
		for _, cluster := range clusterNames {
			pod := d.replicaPod(cluster)
			if pod.UID != "" && !slices.Contains(uids[cluster], pod.UID) {
				uids[cluster] = append(uids[cluster], pod.UID)
			}
			if pod.UID != uids[cluster][0] && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
				return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
			}) {
				isBack[cluster] = true
			}
			if !isBack[cluster] && (pod.UID != uids[cluster][0] || pod.DeletionTimestamp != nil) {
				down++
			}
		}
		mostDown = max(mostDown, down)
		if at := slices.IndexFunc(running, nodeDrain.HasExited); at >= 0 {
			running[at].finish()
			running = slices.Delete(running, at, at+1)
		}
	}
	for cluster, seen := range uids {
		assert.Equal(d.t, len(seen), 2, "the pods of %s", cluster)
	}
	return mostDown
}

func (d *etcdDeployment) waitForDrainStatus(what string, holds func(cluster string, h drains.Health) bool) {
	d.t.Helper()
	eventually(d.t, what, func() string {
		var status struct {
			Clusters []struct {
				Name   string
				Drains drains.Health
			}
		}
		text := d.run("status", "--output", "json").Stdout
		assert.NilError(d.t, json.Unmarshal([]byte(text), &status))
		for _, c := range status.Clusters {
			if !holds(c.Name, c.Drains) {
				return fmt.Sprint(c)
			}
		}
		return ""
	})
}

func (d *etcdDeployment) waitUntilCoordinated() {
	d.t.Helper()
	d.waitForDrainStatus("all webhooks work", func(_ string, h drains.Health) bool {
		return h.State == drains.Coordinated && len(h.Unadmitted) == 0
	})
}

// enableWebhook shows that plain drains take several replicas down, and then installs the webhook with the least role.
func (d *etcdDeployment) enableWebhook(client *workloadClient) {
	d.t.Helper()
	client.beginPhase("plain drains")
	assert.Assert(d.t, d.drainAllClusters() > 1)
	client.waitForWrites(20)
	client.beginPhase("installation")
	pods := d.podAndContainerIDs()
	d.writeTopology(func(s *topologySettings) { s.ExtraSpec = webhookSpec })
	d.restrictNamespaces("plan", "apply", "monitor")
	d.withRoles("plan").expectExit(0, "plan")
	d.withRoles("apply").mustRunAndLog("apply", "--auto-approve")
	d.expectEmptyPlan()
	d.withRoles("plan").expectEmptyPlan()
	assert.Equal(d.t, d.podAndContainerIDs(), pods)
	d.withRoles("monitor").waitUntilCoordinated()
}

func TestDrainsOfEtcd(t *testing.T) {
	d := newDrainDeployment(t, "drained")
	d.writeTopology(func(s *topologySettings) { s.CPU, s.PodSecurity = "100m", "restricted" })
	d.mustApply()
	client := d.startWorkload()
	d.enableWebhook(client)
	client.beginPhase("coordinated drains")
	assert.Equal(t, d.drainAllClusters(), 1)
	client.waitForWrites(20)
	client.beginPhase("after it")
	d.waitUntilCoordinated()
	d.checkDrainDuringOutage()
	d.checkDrainOfCrashingReplica()
	d.checkDrainDuringRun()
	phases := client.stopAndCollectResults()
	t.Logf("%+v", phases)
	assertNoWriteLossOrStall(t, phases)
	d.checkDrainOverride()
	d.waitUntilCoordinated()

	d.expectExit(0, "destroy", "--auto-approve")
	for _, cluster := range clusterNames {
		eventually(t, "the webhook is gone", func() string {
			left := d.mustKubectl(cluster, "get", "validatingwebhookconfigurations,clusterroles,secrets,pods", "-o", "name", "-l",
				"app.kubernetes.io/component="+regions.EvictionWebhookComponent)
			return strings.TrimSpace(left)
		})
	}
}

// onlyReplicas keeps the DNS servers and the webhook running in a cluster with one node.
const onlyReplicas = "--pod-selector=statefulset.kubernetes.io/pod-name"

func TestDrainsWithLoadBalancers(t *testing.T) {
	d := newNetworkDeployment(t, "drained", "--pod-network", "isolated", "--load-balancer", "simulated")
	d.setNetwork("mode: loadBalancer, loadBalancer: {preset: aws}")
	d.writeTopology(func(s *topologySettings) { s.CPU, s.ExtraSpec = "100m", webhookSpec })
	d.mustRunAndLog("apply", "--auto-approve")
	d.waitUntilCoordinated()
	assert.Equal(t, d.drainAllClusters(onlyReplicas), 1)
	d.waitUntilGoalIsMet()

	d.mustKubectl("eu1", "delete", "secret", regions.CertificatesName(d.settings.Name))
	assert.DeepEqual(t, d.refusalCodes("restart", "eu1/"+d.firstPodName(), "--auto-approve"), []string{"secret-missing"})
	drain := d.startDrain("eu1", onlyReplicas)
	drain.WaitForOutput(t, "", "[secret-missing]")
	d.mustRunAndLog("apply", "--auto-approve")
	drain.finish()
	d.waitUntilGoalIsMet()
	d.mustRunAndLog("restart", "eu1/"+d.firstPodName(), "--auto-approve")
}

func TestDrainsWithAProfileFromADirectory(t *testing.T) {
	nats := newNATSDeployment(t)
	nats.editFile("topology.yaml", "spec:\n", "spec:\n  "+webhookSpec+"\n")
	nats.mustRunAndLog("apply", "--auto-approve")
	nats.startPublisher()
	d := &etcdDeployment{workspace: nats.workspace, settings: topologySettings{Name: natsNamespace}}
	d.waitUntilCoordinated()
	assert.Equal(t, d.drainAllClusters(onlyReplicas), 1)
	nats.waitForAcknowledgements()
	d.expectExit(0, "destroy", "--auto-approve") // the sandbox is shared, and the webhook has cluster-scoped objects
}

func (d *etcdDeployment) checkDrainDuringOutage() {
	d.t.Helper()
	before := d.replicaPod("eu1").UID
	d.startDrain("eu1", "--dry-run=server", "--pod-selector=app.kubernetes.io/component=database").finish()
	for _, other := range []string{"eu1", "us1"} {
		d.sandbox.mustRunSandboxCLI(d.t, "partition", "ap1", other)
	}
	drain := d.startDrain("eu1")
	drain.WaitForOutput(d.t, "", "the replicas in ap1 count as down")
	d.waitForDrainStatus("eu1 waits", func(cluster string, h drains.Health) bool { return (len(h.Waiting) == 1) == (cluster == "eu1") })
	d.t.Log(d.run("status").Stdout)
	assert.Assert(d.t, !drain.HasExited() && d.replicaPod("eu1").UID == before && d.replicaPod("eu1").DeletionTimestamp == nil)
	d.sandbox.mustRunSandboxCLI(d.t, "heal")
	drain.finish()
	assert.Assert(d.t, strings.Contains(drain.Output(), "pod/"+regions.EvictionWebhookName(d.settings.Name)), "no webhook pod was evicted")
}

func (d *etcdDeployment) checkDrainOfCrashingReplica() {
	d.t.Helper()
	d.waitUntilGoalIsMet()
	d.mustKubectl("us1", "set", "image", "pod/"+d.firstPodName(), "etcd=quorate.test/quorate:test")
	d.mustKubectl("us1", "wait", "pod/"+d.firstPodName(), "--for=jsonpath={.status.containerStatuses[0].state.waiting.reason}="+
		"CrashLoopBackOff", "--timeout=3m")
	d.startDrain("us1").finish()
}

// checkDrainDuringRun has a run lend the lock during a soak that would outlast the drain's timeout.
func (d *etcdDeployment) checkDrainDuringRun() {
	d.t.Helper()
	d.waitUntilGoalIsMet()
	d.writeTopology(func(s *topologySettings) { s.Canary = "1h" })
	run := subprocess.Start(d.t, d.quorateCommand("restart", "eu1/"+d.firstPodName(), "--auto-approve"))
	run.WaitForOutput(d.t, "; journal ", "to stay ready")
	d.startDrain("ap1").finish()
	d.expectExit(11, "restart", "eu1/"+d.firstPodName(), "--auto-approve")
	assert.Assert(d.t, !run.HasExited(), run.Output())
	assert.NilError(d.t, run.Signal(syscall.SIGINT))
	run.Wait()
	d.t.Log(run.Output())
}

func (d *etcdDeployment) checkDrainOverride() {
	d.t.Helper()
	d.expectExit(0, "pause")
	drain := d.startDrain("us1")
	drain.WaitForOutput(d.t, "", "quorate resume")
	d.mustKubectl("us1", "annotate", "pod", d.firstPodName(), drains.AllowAnnotation+"=true")
	drain.finish()
	d.expectExit(0, "resume")
}

func (d *etcdDeployment) waitUntilGoalIsMet() {
	d.t.Helper()
	eventually(d.t, "the survival goal is met", func() string {
		if r := d.run("status", "--check"); r.Code != 0 {
			return r.Stdout
		}
		return ""
	})
}
