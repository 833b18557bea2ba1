//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/internal/lists"
)

// Real databases restart in batches, in three regions of two zones with one node each.
func TestBatchesOfEtcdAndNATS(t *testing.T) {
	sandbox := startTwoNodeSandbox(t, "zones")
	t.Run("etcd", func(t *testing.T) { checkEtcdBatches(t, sandbox) })
	t.Run("NATS", func(t *testing.T) { checkNATSBatches(t, sandbox) })
}

// applyAndCountDown applies the topology, and checks that each replica restarts once. It returns the most that were down in each cluster.
func (d *workspace) applyAndCountDown(namespace string) []int {
	d.t.Helper()
	events := podaudit.StartRecording(d.t, d.sandbox.runningClients(), namespace)
	d.mustRunAndLog("apply", "--auto-approve")
	events.Close()
	for replica, pods := range events.PodCountsByReplica() {
		assert.Assert(d.t, pods == 2 || !strings.Contains(replica, "/"+namespace+"-"), "%s had %d pods", replica, pods)
	}
	return lists.Map(clusterNames, events.MaxConcurrentlyDown)
}

// Seven members tolerate three failures. One node in eu1 runs two members, so with `whileUpdating: node`, us1 and ap1 restart
// one member at a time.
func checkEtcdBatches(t *testing.T, sandbox *containerSandbox) {
	t.Helper()
	d := newEtcdDeploymentIn(t, sandbox, "seven")
	t.Cleanup(d.deleteNamespaces)
	d.writeTopology(func(s *topologySettings) {
		s.Crowded, s.CPU, s.Clusters[0].Replicas, s.Clusters[1].Replicas, s.Clusters[2].Replicas = true, "100m", 3, 2, 2
		s.Patch = "{op: add, path: /spec/template/spec/topologySpreadConstraints, value: [" + spreadOverZones("seven") + "]}"
	})
	d.editFile("topology.yaml", "rollout: {", "rollout: {maxUnavailable: 2, ")
	d.mustRunAndLog("apply", "--auto-approve")
	client := d.startWorkload()
	client.waitForWrites(10)

	client.beginPhase("two at a time")
	d.editFile("topology.yaml", "cpu: 100m", "cpu: 110m")
	assert.DeepEqual(t, d.applyAndCountDown("seven"), []int{2, 2, 2})

	client.beginPhase("one at a time")
	d.editFile("topology.yaml", "cpu: 110m", "cpu: 100m")
	d.editFile("topology.yaml", "whileUpdating: none", "whileUpdating: node")
	assert.DeepEqual(t, d.applyAndCountDown("seven")[1:], []int{1, 1})

	client.waitForWrites(10)
	phases := client.stopAndCollectResults()
	total := phases[len(phases)-1]
	assert.Assert(t, total.Checked && len(total.Lost) == 0, "%+v", phases)
}

func spreadOverZones(deployment string) string {
	return "{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchExpressions: [" +
		"{key: app.kubernetes.io/instance, operator: In, values: [" + deployment + "]}, " +
		"{key: statefulset.kubernetes.io/pod-name, operator: Exists}]}}"
}

const natsStreams = 30

// natsRoundScript publishes to each stream in turn. The CLI only logs acknowledgements for small counts.
const natsRoundScript = `n=0
while true; do
  n=$((n+1))
  for half in 0 1; do nats publish --jetstream --count=15 --sleep=100ms --timeout=2s "orders.$half.{{Count}}.$n" order || sleep 1; done
done`

// Twelve servers are upgraded one at a time, and then a zone at a time.
func checkNATSBatches(t *testing.T, sandbox *containerSandbox) {
	t.Helper()
	d := newNATSDeploymentIn(t, sandbox)
	d.editFile("base/statefulset.yaml", "      containers:\n",
		"      topologySpreadConstraints: ["+spreadOverZones(natsNamespace)+"]\n      containers:\n")
	d.mustRunAndLog("apply", "--auto-approve")
	for _, cluster := range clusterNames {
		d.editFile("topology.yaml", cluster+", replicas: 1", cluster+", replicas: 4")
	}
	d.mustRunAndLog("apply", "--auto-approve")
	for i := range natsStreams {
		d.nats("stream", "add", fmt.Sprint("S", i), fmt.Sprintf("--subjects=orders.%d.%d.>", i/15, i%15+1), "--replicas=3", "--defaults")
	}
	d.startPublisherPod(natsRoundScript)

	d.editFile("topology.yaml", "nats:2.15.2-alpine", "nats:2.15.3-alpine")
	d.measureUpgrade(1)
	d.editFile("topology.yaml", "  rollout:\n", "  rollout:\n    maxUnavailable: 4\n")
	d.editFile("topology.yaml", "nats:2.15.3-alpine", "nats:2.15.2-alpine")
	d.measureUpgrade(2)
	d.expectAllStreamsComplete()

	// Two of three replicas in one region share a zone.
	d.nats("stream", "add", "LOCAL", "--subjects=local", "--replicas=3", "--tag=region:us-east", "--defaults")
	d.editFile("topology.yaml", "nats:2.15.2-alpine", "nats:2.15.3-alpine")
	plan := d.expectExit(0, "plan").Stdout
	assert.Assert(t, strings.Contains(plan, "replication group LOCAL"), plan)
	assert.Equal(t, strings.Count(plan, "Update us1/events-{"), 1, plan)
}

func (d *natsDeployment) measureUpgrade(wantDown int) {
	d.t.Helper()
	began := time.Now()
	assert.DeepEqual(d.t, d.applyAndCountDown(natsNamespace), []int{wantDown, wantDown, wantDown})
	took := time.Since(began)
	d.waitForAcknowledgements()
	log, err := d.sandbox.clients["eu1"].CoreV1().Pods(natsNamespace).GetLogs("publisher", &corev1.PodLogOptions{Timestamps: true}).
		DoRaw(d.t.Context())
	assert.NilError(d.t, err)
	last, pause := began, time.Duration(0)
	for _, match := range regexp.MustCompile(`(?m)^(\S+) .*Stored in Stream`).FindAllSubmatch(log, -1) {
		at, err := time.Parse(time.RFC3339Nano, string(match[1]))
		assert.NilError(d.t, err)
		if at.After(last) {
			last, pause = at, max(pause, at.Sub(last))
		}
	}
	d.t.Logf("with %d down at a time, the upgrade took %s, and the longest pause was %s", wantDown, took.Round(time.Second), pause)
}

func (d *natsDeployment) expectAllStreamsComplete() {
	d.t.Helper()
	acknowledged, stored := d.acknowledgedSubjects(), map[string]int{}
	for i := range natsStreams {
		out := d.nats("stream", "subjects", fmt.Sprint("S", i), "--json")
		assert.NilError(d.t, json.Unmarshal([]byte(out), &stored), out)
	}
	lost := slices.DeleteFunc(slices.Clone(acknowledged), func(subject string) bool { return stored[subject] > 0 })
	assert.Assert(d.t, len(acknowledged) > natsStreams && len(lost) == 0, "acknowledged messages are missing: %v", lost)
	d.t.Logf("all %d acknowledged messages are stored", len(acknowledged))
}
