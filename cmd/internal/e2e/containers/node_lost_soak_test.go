//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// lostNodeStatus has the keys of `quorate status` that name a lost node.
type lostNodeStatus struct {
	State, Sentence string
	Clusters        []lostNodeCluster
}

type lostNodeCluster struct {
	Name  string
	Pools []struct {
		Members []struct {
			LostNode *regions.LostNode `json:"lost_node"`
		}
	}
}

// waitForLostNode returns the status once it names the node of a cluster's member.
func (d *etcdDeployment) waitForLostNode(cluster string, want regions.LostNode) (sentence string) {
	d.t.Helper()
	eventually(d.t, "the status names the node", func() string {
		var status lostNodeStatus
		r := d.run("status", "--output", "json", "--timeout", "20s")
		assert.NilError(d.t, json.Unmarshal([]byte(r.Stdout), &status), r.Stderr)
		at := slices.IndexFunc(status.Clusters, func(c lostNodeCluster) bool { return c.Name == cluster })
		got := status.Clusters[at].Pools[0].Members[0].LostNode
		if sentence = status.Sentence; got == nil || got.Since.IsZero() || status.State != "exposed" {
			return sentence
		}
		want.Since = got.Since
		assert.DeepEqual(d.t, *got, want)
		return ""
	})
	d.t.Log(d.run("status").Stdout, d.run("plan").Stdout)
	return sentence
}

// expectLostNodeRefusals also checks that the member has kept its pod, so that no second one can have started.
func (d *etcdDeployment) expectLostNodeRefusals(cluster string) {
	d.t.Helper()
	before, replica := d.replicaPod(cluster), cluster+"/"+d.firstPodName()
	for _, command := range []string{"restart " + replica, "replace " + replica, "restart"} {
		codes := d.refusalCodes(append(strings.Fields(command), "--auto-approve")...)
		assert.Check(d.t, slices.Contains(codes, "lost-node"), "%s: %v", command, codes)
	}
	after := d.replicaPod(cluster)
	assert.Assert(d.t, after.UID == before.UID && after.Spec.NodeName == before.Spec.NodeName)
}

// runPrintedCommands runs the first n of the two commands in a status, as they are printed.
func (d *etcdDeployment) runPrintedCommands(sentence string, n int) {
	d.t.Helper()
	commands := regexp.MustCompile("`(kubectl|quorate) ([^`]+)`").FindAllStringSubmatch(sentence, -1)
	commands = slices.DeleteFunc(commands, func(command []string) bool { return strings.HasPrefix(command[2], "explain ") })
	assert.Equal(d.t, len(commands), 2, sentence)
	for _, command := range commands[:n] {
		if words := strings.Fields(command[2]); command[1] == "kubectl" {
			d.mustKubectl(words[slices.Index(words, "--context")+1], words...)
		} else {
			d.mustRunAndLog(words[0], words[1], "--auto-approve")
		}
	}
}

// checkLostNodes loses the leader's node three times: only its kubelet, with a movable volume, and with local ones.
func (d *etcdDeployment) checkLostNodes(c *workloadClient, leader func() string) {
	healthy := func() { d.waitForState("well"); c.waitForWrites(10) }

	c.beginPhase("the kubelet stops")
	cluster := leader()
	pod := d.replicaPod(cluster)
	d.sandbox.signalKubelet(pod.Spec.NodeName, syscall.SIGSTOP)
	d.t.Cleanup(func() { d.sandbox.signalKubelet(pod.Spec.NodeName, syscall.SIGCONT) })
	// The sandbox's volumes can move, but their PVs are of type local, which does not show that.
	lost := regions.LostNode{Name: pod.Spec.NodeName, State: regions.NodeUnreachable, Volume: regions.VolumeUnknown}
	d.waitForLostNode(cluster, lost)
	d.expectLostNodeRefusals(cluster)
	c.waitForWrites(10)
	d.sandbox.signalKubelet(pod.Spec.NodeName, syscall.SIGCONT)
	healthy()
	assert.Equal(d.t, d.replicaPod(cluster).Status.ContainerStatuses[0].ContainerID, pod.Status.ContainerStatuses[0].ContainerID)

	c.beginPhase("the node dies")
	cluster = leader()
	lost.Name = d.replicaPod(cluster).Spec.NodeName
	d.sandbox.mustRunSandboxCLI(d.t, "kill", lost.Name)
	d.runPrintedCommands(d.waitForLostNode(cluster, lost), 1) // the second is for a volume that does not attach
	healthy()
	assert.Assert(d.t, d.replicaPod(cluster).Spec.NodeName != lost.Name)

	c.beginPhase("the node dies with its volumes")
	cluster = clusterNames[(slices.Index(clusterNames, cluster)+1)%len(clusterNames)]
	d.mustRunAndLog("switchover", cluster+"/"+d.firstPodName(), "--auto-approve")
	lost.Name, lost.Volume = d.replicaPod(cluster).Spec.NodeName, regions.VolumeLocal
	for volume := range strings.FieldsSeq(d.mustKubectl(cluster, "-n", d.settings.Name, "get", "pvc", "-o", "jsonpath={..volumeName}")) {
		d.mustKubectl(cluster, "patch", "pv", volume, "--patch", fmt.Sprintf("spec: {nodeAffinity: {required: {nodeSelectorTerms: "+
			"[{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}]}}}", lost.Name))
	}
	d.sandbox.mustRunSandboxCLI(d.t, "kill", lost.Name)
	sentence := d.waitForLostNode(cluster, lost)
	d.expectLostNodeRefusals(cluster)
	d.runPrintedCommands(sentence, 2)
	healthy()
	d.expectExit(0, "status", "--check")
	phases := c.stopAndCollectResults()
	assertNoWriteLossOrStall(d.t, phases[len(phases)-1:])
}

func TestLostNodeOfEtcd(t *testing.T) {
	d := newDrainDeployment(t, "nodes")
	d.writeTopology(func(*topologySettings) {})
	d.mustApply()
	d.checkLostNodes(d.startWorkload(), d.leaderCluster)
}

func TestLostNodeOfPostgres(t *testing.T) {
	d := asPostgres(newDrainDeployment(t, "primary"))
	d.writeTopology(func(s *topologySettings) { s.LeaderRegion = "" })
	d.install()
	d.checkLostNodes(d.startClient("client"), d.primaryCluster)
}
