//go:build soak

package containers

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/planner/rollout/journal"
)

// The NATS example profile runs a real JetStream cluster in three regions while a client publishes continuously.
func TestNATSProfileLifecycle(t *testing.T) {
	t.Parallel()
	d := newNATSDeployment(t)
	d.mustRunAndLog("apply", "--auto-approve")
	d.startPublisher()
	d.checkUpgrade()
	d.checkRegionLossDrill()
	removed := d.checkScaleUpAndDown()
	d.checkVolumeReplacement()
	d.checkRemovedNamesAreNotReused(removed)
	d.mustRunAndLog("certs", "rotate", "--auto-approve")
	d.waitForAcknowledgements()
	d.expectEmptyPlan()
}

func threeNATSReplicas() []string { return []string{"ap1/events-0", "eu1/events-0", "us1/events-0"} }

func fiveNATSReplicas() []string {
	return []string{"ap1/events-0", "eu1/events-0", "eu1/events-1", "us1/events-0", "us1/events-1"}
}

// checkUpgrade checks that the servers restart one at a time, and that quorate moves the meta leader out of the way.
func (d *natsDeployment) checkUpgrade() {
	d.t.Helper()
	before := len(d.journalEntries())
	podEvents := podaudit.StartRecording(d.t, d.sandbox.runningClients(), natsNamespace)
	d.editFile("topology.yaml", "nats:2.15.2-alpine", "nats:2.15.3-alpine")
	d.mustRunAndLog("apply", "--auto-approve")
	podEvents.Close()
	entries := d.journalEntries()[before:]
	assert.DeepEqual(d.t, podEvents.AssertOneDownAtATime(d.t, entries), []string{"eu1/events-0", "us1/events-0", "ap1/events-0"})
	assert.Assert(d.t, slices.ContainsFunc(entries, func(e journal.Entry) bool { return strings.HasPrefix(e.Object, "leadership of ") }),
		"leadership was never transferred")
	servers := d.nats("--context=sys", "request", "--raw", "--replies=3", "$SYS.REQ.SERVER.PING.JSZ", "{}")
	assert.Equal(d.t, strings.Count(servers, `"ver":"2.15.3"`), 3, servers)
	d.waitForAcknowledgements()
}

// checkScaleUpAndDown moves streams to a new server before it is removed again, including one with a single replica, which only survives if
// the server is drained. It returns the name of that server.
func (d *natsDeployment) checkScaleUpAndDown() (removed string) {
	d.t.Helper()
	d.nats("stream", "add", "LOCAL", "--subjects=local", "--replicas=1", "--tag=region:eu-central", "--defaults")
	d.nats("publish", "--jetstream", "local", "only copy")
	d.scale(1, 2, fiveNATSReplicas()...)
	names := d.metaGroup().serverNames()
	d.nats("--context=sys", "server", "cluster", "evacuate", "--force", names["eu1/events-0"])
	assert.DeepEqual(d.t, d.streamGroup("LOCAL").replicas(), []string{"eu1/events-1"})
	d.moveStreamLeader("ORDERS", names["eu1/events-1"])

	d.scale(2, 1, threeNATSReplicas()...)
	assert.DeepEqual(d.t, d.streamGroup("ORDERS").replicas(), threeNATSReplicas())
	assert.Assert(d.t, strings.Contains(d.nats("stream", "get", "LOCAL", "1"), "only copy"))
	d.expectNoMessageLost(names["eu1/events-0"])
	return names["eu1/events-1"]
}

// checkVolumeReplacement checks that a server keeps its name on a new volume, and recovers all messages from the other servers.
func (d *natsDeployment) checkVolumeReplacement() {
	d.t.Helper()
	volume := func() string {
		return d.mustKubectl("us1", "get", "pvc", "data-events-0", "--output=jsonpath={.spec.volumeName}")
	}
	names, previous := d.metaGroup().serverNames(), volume()
	d.mustRunAndLog("replace", "us1/events-0", "--auto-approve")
	assert.Assert(d.t, volume() != previous, "the replica still has volume %s", previous)
	assert.DeepEqual(d.t, d.metaGroup().serverNames(), names)
	d.expectNoMessageLost(names["us1/events-0"])
}

// checkRegionLossDrill loses us-east while its server leads the publisher's stream. The failure must outlast an election, which can take
// NATS ten seconds, or the drill is inconclusive.
func (d *natsDeployment) checkRegionLossDrill() {
	d.t.Helper()
	d.moveStreamLeader("ORDERS", "events-0.us1.0")
	d.mustRunAndLog("drill", "run", "region-loss", "--lose", "us-east", "--write", "--observe", "5s", "--duration", "30s",
		"--max-recovery-time", "5m", "--auto-approve")
	d.expectNoMessageLost("events-0.ap1.0")
}

// checkRemovedNamesAreNotReused scales up again. NATS would ignore a server with the name of a removed one for five minutes.
func (d *natsDeployment) checkRemovedNamesAreNotReused(removed string) {
	d.t.Helper()
	d.scale(1, 2, fiveNATSReplicas()...)
	assert.Assert(d.t, d.metaGroup().serverNames()["eu1/events-1"] != removed, "the new server has the name %s", removed)
	d.expectNoMessageLost("events-0.eu1.0")
}
