package simulator

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

// sicknessTrial is one operation on a deployment with a sick replica.
type sicknessTrial struct {
	file     testTopology
	patient  regions.ReplicaID
	sickness string
	// besides is what else is wrong.
	besides string
	command operatorCommand
}

const (
	nothingElse       = "alone"
	regionIsLost      = "during an outage"
	anotherIsDown     = "beside a broken replica"
	everyReplicaHasIt = "everywhere"
)

func (k sicknessTrial) String() string {
	return fmt.Sprintf("%s %s %s %s %s", cmp.Or(k.file.database, "cockroachdb"), strings.ReplaceAll(k.patient.String(), "/", "."),
		k.sickness, k.besides, k.command.name)
}

func sicknessByName() map[string]sickness {
	return map[string]sickness{
		"unready": unreadyButServing, "sidecar": crashingSidecar, "lagging": lagging, "hung": readyButDown, "down": unreadyAndDown,
		"crashing": crashLooping,
	}
}

func sicknessTrials() (out []sicknessTrial) {
	commands := append(operatorCommands(),
		operatorCommand{"restart all", func(f *testSimulator, file testTopology, _, id string) *preparedRun {
			return f.prepareRestart(file, "", id)
		}},
		operatorCommand{"evacuate another", func(f *testSimulator, file testTopology, _, id string) *preparedRun {
			return f.prepareEvacuate(file, "r-north", id)
		}})
	for _, patient := range []sicknessTrial{
		{file: postgresTopology(), patient: west0},
		{file: postgresTopology(), patient: east0},
		{file: postgresTopology().withReaders(1, 1), patient: west0},
		{file: postgresTopology().withReaders(2, 1), patient: readerIn("west", 1)},
		{file: threeMemberEtcd(), patient: west0},
		{file: withoutUpdateSurvivalGoal(fiveMemberEtcd()), patient: east0},
		{file: fiveNodeCockroach(), patient: east0},
	} {
		for _, patient.sickness = range []string{"unready", "sidecar", "lagging", "hung", "down", "crashing"} {
			for _, patient.besides = range []string{nothingElse, regionIsLost, anotherIsDown, everyReplicaHasIt} {
				for _, patient.command = range commands {
					if patient.file.database != "" || patient.sickness != "lagging" { // CockroachDB reports lag only as missing copies
						out = append(out, patient)
					}
				}
			}
		}
	}
	return out
}

// TestEverySicknessWithEveryOperation runs each command on a sick deployment, where only a new pod template helps. No step may stop a
// needed replica. The operator then applies that template, does only what the output says, and must end with a healthy database.
func TestEverySicknessWithEveryOperation(t *testing.T) {
	t.Parallel()
	for _, k := range sampling.Subset(t, 12, sicknessTrials()) {
		t.Run(k.String(), func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) { f.runSicknessTrial(k) })
		})
	}
}

func (f *testSimulator) runSicknessTrial(k sicknessTrial) {
	file := k.file.withEdit(func(t *regions.Topology) {
		t.Spec.Rollout.Timeout, t.Spec.Rollout.Canary.Soak = "2m", t.Spec.Rollout.Soak
	})
	f.installWithLeader(file)
	sick, endOutage := map[regions.ReplicaID]sickness{k.patient: sicknessByName()[k.sickness]}, func() {}
	switch k.besides {
	case regionIsLost:
		endOutage = f.loseRegion(file, "north")
	case anotherIsDown:
		sick[north0] = unreadyAndDown
	case everyReplicaHasIt:
		for id := range f.podUIDs() {
			sick[id] = sick[k.patient]
		}
	}
	f.sickenUntilUpdated(file, sick)
	cured, given := withCure(file), file
	if k.command.name == "apply" {
		given = cured
	}
	f.withoutOutage(func() { _ = f.runWithPatience(k.command.prepare(f, given, k.patient.Cluster, "trial")) })
	endOutage()
	time.Sleep(time.Minute)
	f.acceptsRisks = k.besides == everyReplicaHasIt || !f.isCommitting()
	f.withoutOutage(func() { f.assertHealthyAfterAdvice(cured) })
	assert.Check(f.t, f.isCommitting())
}
