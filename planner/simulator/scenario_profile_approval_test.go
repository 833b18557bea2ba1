package simulator

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// readDirectoryProfile returns a topology with the profile, or nil if the profile is invalid.
func readDirectoryProfile(text []byte) *regions.Topology {
	const topology = "{kind: Topology, spec: {profile: ./copy, tls: {mode: disabled}}}"
	t, _ := load.ParseWithProfile([]byte(topology), "", func(string) (fs.FS, error) {
		return fstest.MapFS{profiles.FileName: {Data: text}}, nil
	})
	if t.ProfileSource == nil {
		return nil
	}
	return t
}

// withCopyOfEtcd gives a topology the source of an edited copy of the etcd profile. The simulator treats it as etcd.
func withCopyOfEtcd(w testTopology, replacements ...string) testTopology {
	text := strings.NewReplacer(replacements...).Replace(string(mustValue(profiles.StartingPoint("etcd"))))
	owner := readDirectoryProfile([]byte(text))
	owner.ProfileSource.Profile, _ = profiles.Of("etcd")
	profile := mustValue(kustomize.ProfileOf(owner))
	w.editProfile = func(p *profiles.Profile) { *p = profile }
	return w.withEdit(func(t *regions.Topology) { t.ProfileSource = owner.ProfileSource })
}

func (f *testSimulator) clustersApproving(w testTopology) (out []string) {
	f.readLocked(func() {
		for _, name := range slices.Sorted(maps.Keys(f.clusters)) {
			if f.clusters[name].stateConfigMap.Profile.Approves(w.buildTopology(f.t).ProfileSource) {
				out = append(out, name)
			}
		}
	})
	return out
}

func changedPaths(plan *planner.Plan) (out []string) {
	for _, c := range plan.Profile.Changes {
		out = append(out, c.Action+" "+c.Path)
	}
	return out
}

func TestRunsRecordProfileApproval(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		all, v1 := []string{"east", "north", "west"}, withCopyOfEtcd(threeMemberEtcd())
		in := f.observeInput(v1, "early")
		f.assertRefused(f.preparePlan(in, planner.BuildProfileApproval(in), "early"), "not-installed")

		install := f.prepareApply(v1, "install")
		assert.Assert(t, slices.Contains(changedPaths(install.plan), "create hooks.memberIdentity.argv"))
		assert.Assert(t, slices.Contains(changedPaths(install.plan), "create connections.secure.arguments"))
		f.mustRun(install)
		f.assertConverged(v1)
		assert.DeepEqual(t, f.clustersApproving(v1), all)

		v2 := withCopyOfEtcd(threeMemberEtcd(), "get, quorate]", "get, other]", "  example: put greeting hello\n", "")
		change := f.prepareApply(v2, "change")
		assert.DeepEqual(t, changedPaths(change.plan),
			[]string{"update hooks.quorumRead.argv", "update hooks.connectivity.argv", "delete client.example"})
		assert.Equal(t, len(change.plan.Steps), 1)
		f.mustRun(change)
		f.assertConverged(v2)
		assert.DeepEqual(t, f.clustersApproving(v2), all)
		f.assertNoRestartsExcept()

		// A cluster without an approval gets every command shown, whatever the others record.
		f.mutateLocked(func() { f.clusters["east"].stateConfigMap.Profile = nil })
		plan := f.prepareApply(v2, "lost").plan
		assert.DeepEqual(t, plan.ClustersApprovingProfile(), []string{"east"})
		assert.Assert(t, slices.Contains(changedPaths(plan), "create members.preRemove.argv"))
	})
}

func TestPlanWithSkippedQueriesIsRefusedUntilProfileIsApproved(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(withCopyOfEtcd(threeMemberEtcd()), "install")
		v2 := withCopyOfEtcd(withoutUpdateSurvivalGoal(threeMemberEtcd()), "get, quorate]", "get, other]")
		// prepare plans as the CLI does if no query may run.
		prepare := func(w testTopology, build func(planner.Input) *planner.Plan) *preparedRun {
			in := f.observeInput(w, "run")
			in.QueriesSkippedIn, in.Replication = rolloutOrder, nil
			for i := range in.Observed {
				in.Observed[i].State.Members = nil
			}
			return f.preparePlan(in, build(in), "run")
		}
		for _, w := range []testTopology{v2.withImage(etcdImageV2), v2.withReplicas(2, 2, 1)} {
			f.assertRefused(prepare(w, planner.Build), "profile-not-approved")
		}
		assert.Check(t, len(prepare(v2, planner.Build).plan.Refusals) == 0, "a change of the profile alone needs no query")

		f.mustRun(prepare(v2.withImage(etcdImageV2), planner.BuildProfileApproval))
		f.assertNoRestartsExcept()
		f.mustApply(v2.withImage(etcdImageV2), "upgrade")
		f.assertConverged(v2.withImage(etcdImageV2))
	})
}

func TestSavedPlanApprovesOnlyTheReviewedProfile(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		v1 := withCopyOfEtcd(threeMemberEtcd())
		v2 := withCopyOfEtcd(threeMemberEtcd(), "put greeting hello", "put a b") // not part of a built-in profile's digest
		f.mustApply(v1, "install")
		in := f.observeInput(v1, "save")
		saved := planner.Save(planner.Build(in), in)
		driftCodes := func(w testTopology) (codes []string) {
			_, drift := planner.ReplanSaved(saved, f.observeInput(w, "replan"))
			for _, d := range drift {
				codes = append(codes, d.Code)
			}
			return slices.Compact(codes)
		}
		assert.Equal(t, len(driftCodes(v1)), 0)
		assert.DeepEqual(t, driftCodes(v2), []string{"profile"})
		f.mustApply(v2, "other")
		assert.DeepEqual(t, driftCodes(v1), []string{"profile"})
	})
}

// dropRandomCapabilities returns a valid profile that has a random subset of a built-in profile's optional keys.
func dropRandomCapabilities(name string, random *rand.Rand) (profile profiles.Profile, dropped []string) {
	var document map[string]any
	if err := yaml.Unmarshal(mustValue(profiles.StartingPoint(name)), &document); err != nil {
		panic(err)
	}
	delete(document, "snapshots") // it requires most other keys
	topology, share := readDirectoryProfile(mustValue(yaml.Marshal(document))), random.Float64()
	for _, section := range []string{"upgrade", "members", "hooks"} {
		keys := document[section].(map[string]any)
		names := slices.Sorted(maps.Keys(keys))
		random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		for _, key := range names {
			value := keys[key]
			if random.Float64() > share || key == "initialListFlag" { // the simulated manifests have that flag
				continue
			}
			delete(keys, key)
			if smaller := readDirectoryProfile(mustValue(yaml.Marshal(document))); smaller != nil {
				topology, dropped = smaller, append(dropped, section+"."+key)
			} else {
				keys[key] = value
			}
		}
	}
	return mustValue(kustomize.ProfileOf(topology)), dropped
}

// The built-in profiles have nearly every capability. With any valid subset, a command may be refused or fail, but must not panic.
func TestAnyValidSubsetOfCapabilitiesIsUsable(t *testing.T) {
	t.Parallel()
	for seed := range sampling.Size(t, 2, 60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			small, large, image := withoutUpdateSurvivalGoal(threeMemberEtcd()), fiveMemberEtcd(), etcdImageV2
			if seed%2 == 1 {
				small, large, image = fiveNodeCockroach(), sevenNodeCockroach(), imageV2
			}
			reduced, dropped := dropRandomCapabilities(small.profileName(), rand.New(rand.NewPCG(uint64(seed), 0)))
			t.Log("without", dropped)
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(small, "install")
				small.editProfile = func(p *profiles.Profile) {
					p.Hooks, p.Members, p.Upgrade = reduced.Hooks, reduced.Members, reduced.Upgrade
				}
				large.editProfile = small.editProfile
				_ = f.prepareReplace(small, regions.ReplicaID{Cluster: "east", Pool: "bank"}, "replace").executePlan()
				_ = f.runApply(large, "scale-up")
				_ = f.runApply(small, "scale-down")
				_ = f.prepareEvacuate(small, "r-north", "evacuate").executePlan()
				_ = f.prepareRestore(small, "r-north", "restore").executePlan()
				_ = f.runApply(small.withImage(image), "upgrade")
				f.mutateLocked(func() { f.violations = nil }) // the invariants assume the full profile
			})
		})
	}
}
