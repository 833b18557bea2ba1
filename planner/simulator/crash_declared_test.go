package simulator

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

// The profiles in testdata/profiles, one for each order of membership changes.
const (
	stopFirst     = "stop-first"
	addAfterStart = "add-after-start"
	registerFirst = "register-first"
	selfJoining   = "self-joining"
)

// declaredTopology has three replicas of a database that is simulated from its profile.
func declaredTopology(profile string) testTopology {
	return testTopology{directory: profile, image: "example.com/db:v1", soak: "30s"}.withReplicas(1, 1, 1)
}

func (w testTopology) directoryTopologyYAML() string {
	text := fmt.Sprintf(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: ./testdata/profiles/%s
  base: ./base
  image: %s
  identity: enabled
  survive: {failure: region, whileUpdating: none}
  dns: {zone: bank.example.com, publish: [{serve: {listen: "0.0.0.0:53"}}]}
  rollout: {order: [r-west, r-east, r-north], soak: %s, timeout: 5m}
  regions:
`, w.directory, w.image, w.soak)
	for i, name := range []string{"north", "east", "west"} {
		text += fmt.Sprintf("    - {name: r-%s, clusters: [{name: %[1]s, replicas: %d, replicaIDBase: %d0, zones: [%[1]s-a, %[1]s-b]}]}\n",
			name, w.replicas[name], i+1)
	}
	return text
}

func openTestProfile(dir string) (fs.FS, error) { return os.DirFS(dir), nil }

func (w testTopology) withSouth() testTopology {
	return withFourthRegion(w, 2).withEdit(func(t *regions.Topology) { t.Spec.Regions[3].Clusters[0].ReplicaIDBase = new(40) })
}

func (w testTopology) withMembers(edit func(*profiles.Members)) testTopology {
	w.editProfile = func(p *profiles.Profile) { edit(&p.Members) }
	return w
}

// isAnyReplicaStopped returns a condition that holds once a run has stopped a replica for its removal.
func (f *testSimulator) isAnyReplicaStopped() func() bool {
	return f.anyMemberMatches(func(e *databaseMember) bool { return e.volume != nil && e.volume.stoppedForRemoval })
}

// volumeReplacementCase is replaceCase for a database that may keep the member.
func volumeReplacementCase(name string, w testTopology, id regions.ReplicaID, retained int) commandCase {
	k := replaceCase(name, w, id, retained)
	k.newRun = func(f *testSimulator, run string) *preparedRun {
		finished := false
		f.readLocked(func() {
			c := f.clusters[id.Cluster]
			finished = c.pvcsCreated > w.replicas[id.Cluster] && c.stateConfigMap.MembershipChangeOf(id) == nil
		})
		if finished {
			return f.prepareApply(w, run)
		}
		return f.prepareReplace(w, id, run)
	}
	return k
}

func declaredCases(profile string) []commandCase {
	three, east := declaredTopology(profile), replicaIn("east", 0)
	five := three.withReplicas(2, 2, 1)
	makeLeader := func(id regions.ReplicaID) func(*testSimulator) {
		return func(f *testSimulator) { f.mutateLocked(func() { f.declaredDatabase().setLeader(id) }) }
	}
	removeRegion := regionRemovalCase("remove-region", three, 2)
	removeRegion.setup = func(f *testSimulator) { f.mustApply(three.withSouth(), "install") }
	loseRegion := lostRegionRemovalCase("remove-lost-region", three, 2)
	loseRegion.setup = func(f *testSimulator) { removeRegion.setup(f); f.setRegionLost("south", true) }
	out := []commandCase{
		{
			name: "install", target: three, setup: func(*testSimulator) {},
			verify: func(f *testSimulator) { f.assertMembersConverged(three, 0) },
		},
		membershipChangeCase("scale-up", three, five, 0),
		membershipChangeCase("scale-down", five, three, 2).withExtraSetup(makeLeader(replicaIn("west", 1))),
		volumeReplacementCase("replace-healthy", three, east, 1).withExtraSetup(makeLeader(east)),
		volumeReplacementCase("replace-lost", three, east, 0).withExtraSetup(func(f *testSimulator) { f.loseVolume(east) }),
		membershipChangeCase("cancel-after-removal", five, five, 1).withExtraSetup(func(f *testSimulator) {
			f.runAndCrashWhen(f.prepareApply(three, "fewer"), f.anyMemberMatches(isRemoved))
		}),
		removeRegion, loseRegion,
	}
	if profile == stopFirst || profile == registerFirst {
		out = append(out, membershipChangeCase("cancel-after-stop", five, five, 0).withExtraSetup(func(f *testSimulator) {
			f.runAndCrashWhen(f.prepareApply(three, "fewer"), f.isAnyReplicaStopped())
		}))
	}
	for i := range out {
		out[i].name = profile + "/" + out[i].name
	}
	return out
}

// After a crash before or after any write, a re-run leads to the same members and volumes, whatever order the profile declares. Outside
// exhaustive mode, each case crashes after one or two kinds of write, which rotate between the cases.
func TestCrashDuringDeclaredMembershipChange(t *testing.T) {
	t.Parallel()
	begin := func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") }
	resume := func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) }
	cases := slices.Concat(declaredCases(stopFirst), declaredCases(addAfterStart), declaredCases(registerFirst), declaredCases(selfJoining))
	if isExhaustiveMode() {
		runCrashTests(t, cases, 1, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite}, begin, resume)
		return
	}
	if !sampling.Wide(t) { // the profiles in turn
		profiles := []string{stopFirst, addAfterStart, registerFirst, selfJoining}
		cases = declaredCases(stopFirst)
		for i := range cases {
			cases[i] = declaredCases(profiles[i%len(profiles)])[i]
		}
	}
	for i, k := range sampling.Subset(t, 3, cases) {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			var writes writeRecorder
			c := crashTest{commandCase: k, prepareFirstRun: begin, resume: resume}
			c.runWithFault(t, 1, writes.recordWrite)
			ops := slices.DeleteFunc([]string{"exec", "list", "set-rollout", "give-up", "record"}, func(op string) bool {
				return !slices.Contains(writes, op)
			})
			for turn := i; turn < i+sampling.Size(t, 1, 2); turn++ {
				if op := ops[turn%len(ops)]; !c.runWithFault(t, uint64(turn+1), crashPoint{op, 1}.injectFault(faultCrashAfterWrite)) {
					t.Errorf("no run was killed at a write of kind %s", op)
				}
			}
		})
	}
}

// Restoring the replica counts after a crash at any point of a scale-down converges, and starts no removed member.
func TestCancelDeclaredRemovalAfterCrash(t *testing.T) {
	t.Parallel()
	for _, profile := range []string{stopFirst, addAfterStart} {
		three := declaredTopology(profile)
		five := three.withReplicas(2, 2, 1)
		scaleDown := func(fault func(string, int) writeFault) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(five, "install")
				c := f.prepareApply(three, "killed")
				c.fault, f.takeOverLeases = fault, true
				if err := c.executePlan(); !c.crashed {
					assert.NilError(t, err)
					return
				}
				f.mustApply(five, "cancel")
				f.assertMembersConverged(five, -1)
			})
		}
		var writes writeRecorder
		scaleDown(writes.recordWrite)
		points := writes.sampleCrashPoints(faultCrashAfterWrite, len(writes))
		if !isExhaustiveMode() {
			points = sampling.Subset(t, 1, points)
		}
		for _, point := range points {
			scaleDown(point.injectFault(faultCrashAfterWrite))
		}
	}
}
