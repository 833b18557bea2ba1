package planner_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"
	appsv1 "k8s.io/api/apps/v1"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// volumeFixture is a memberFixture with one replica per cluster, whose PVC templates and PVCs have a size and a StorageClass.
type volumeFixture struct {
	*memberFixture
	want, live      regions.VolumeTemplate
	pvcs            map[string]regions.PVCState // by cluster, if different from the live template
	offer           regions.ExpansionPrecheck   // of use1
	editStatefulSet func(*regions.StatefulSetState)
	replaceAll      bool // plan replace --all
}

const oneReplicaPerClusterLayout = "us: use1*1; west: usw1*1; eu: euw1*1"

func newVolumeFixture(t *testing.T, profile string) *volumeFixture {
	t.Helper()
	initial := regions.VolumeTemplate{Name: "data", Size: "10Gi", Class: "ssd"}
	return &volumeFixture{
		memberFixture: newMemberFixture(t, profile, oneReplicaPerClusterLayout), want: initial, live: initial,
		pvcs:            map[string]regions.PVCState{},
		editStatefulSet: func(*regions.StatefulSetState) {},
	}
}

func withPVCTemplate(sts map[string]any, v regions.VolumeTemplate) map[string]any {
	out, spec := maps.Clone(sts), maps.Clone(sts["spec"].(map[string]any))
	out["spec"], spec["volumeClaimTemplates"] = spec, []any{map[string]any{
		"metadata": map[string]any{"name": v.Name},
		"spec":     map[string]any{"storageClassName": v.Class, "resources": map[string]any{"requests": map[string]any{"storage": v.Size}}},
	}}
	return out
}

func (s *volumeFixture) plannerInput() planner.Input {
	in := s.memberFixture.plannerInput()
	in.Now, in.ExpansionPrechecks = time.Unix(3600, 0), map[string]regions.ExpansionPrecheck{"use1": s.offer}
	for _, o := range in.Observed {
		at := slices.IndexFunc(o.Objects, func(object regions.ObjectState) bool { return object.Ref.IsBuiltinKind("StatefulSet") })
		if at < 0 {
			continue
		}
		object := &o.Objects[at]
		in.Desired[o.Cluster][at], object.After = withPVCTemplate(in.Desired[o.Cluster][at], s.want), withPVCTemplate(object.After, s.want)
		object.Live, o.State.StatefulSets[0].Volumes = withPVCTemplate(object.Live, s.live), []regions.VolumeTemplate{s.live}
		s.editStatefulSet(&o.State.StatefulSets[0])
		for i, c := range o.State.PVCs {
			own, differs := s.pvcs[o.Cluster]
			if !differs {
				own = provisionedPVC(s.live.Size, s.live.Class)
			}
			own.Name, own.Phase = c.Name, c.Phase
			o.State.PVCs[i] = own
		}
	}
	return in
}

func provisionedPVC(size, class string) regions.PVCState {
	return regions.PVCState{Size: size, Capacity: size, Class: class}
}

// resizingPVC returns a 10Gi PVC that requests size and has been in a resize stage for age.
func resizingPVC(size string, stage regions.ResizeStage, age time.Duration) regions.PVCState {
	return regions.PVCState{
		Size: size, Capacity: "10Gi", Class: "ssd", Resize: regions.Resize{Stage: stage, Since: time.Unix(3600, 0).Add(-age)},
	}
}

func (s *volumeFixture) setAllPVCs(c regions.PVCState) {
	s.pvcs = map[string]regions.PVCState{"use1": c, "usw1": c, "euw1": c}
}

func (s *volumeFixture) buildCommandPlan() *planner.Plan {
	if s.replaceAll {
		return planner.BuildReplaceAll(s.plannerInput())
	}
	return planner.Build(s.plannerInput())
}

// prepareStorageClassMigration sets up replace --all, with PVC templates that have another StorageClass than the PVCs.
func (s *volumeFixture) prepareStorageClassMigration() {
	s.setAllPVCs(provisionedPVC("10Gi", "ssd"))
	s.want.Class, s.live.Class, s.replaceAll = "nvme", "nvme", true
}

func allowRestartForExpansion(in *planner.Input) { in.RestartToExpand = true }

func stepIDInEachCluster(step string) string {
	return "use1/" + step + " usw1/" + step + " euw1/" + step
}

func TestSizeAndClassChangesAreRecorded(t *testing.T) {
	t.Parallel()
	s := newVolumeFixture(t, "cockroachdb")
	s.want.Size, s.want.Class, s.editInput = "5Gi", "nvme", func(in *planner.Input) { in.NewVolumesOnly = true }
	assert.DeepEqual(t, planner.IntendedChanges(s.plannerInput(), s.buildCommandPlan()), []regions.Change{
		{Kind: regions.ChangeStorage, From: "ssd", To: "nvme"}, {Kind: regions.ChangeStorage, From: "10Gi", To: "5Gi"},
	})
}

// This holds even while the replica's previous pod still exists.
func TestScaledDownReplicaIsRestoredBeforeRemount(t *testing.T) {
	t.Parallel()
	for _, pods := range []string{"A-", "A~"} {
		s := newVolumeFixture(t, "cockroachdb")
		s.want.Size, s.pvcs["use1"], s.editInput = "20Gi", resizingPVC("20Gi", regions.ResizeInUse, 0), allowRestartForExpansion
		s.setPoolState("use1/bank", "replicas=0 claims=1 pods="+pods)
		p := s.buildCommandPlan()
		assert.DeepEqual(t, refusalCodes(p), []string(nil))
		first := slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.Payload.Missing || s.Kind == planner.KindRemount })
		assert.Assert(t, p.Steps[first].Payload.Missing, "%s: %s comes first", pods, p.Steps[first].ID)
	}
}

// A terminating pod must not be mistaken for one with a full disk, which is restarted without a preceding health check.
func TestTerminatingPodIsRemountedNormally(t *testing.T) {
	t.Parallel()
	s := newVolumeFixture(t, "cockroachdb")
	s.want.Size, s.pvcs["use1"], s.editInput = "20Gi", resizingPVC("20Gi", regions.ResizeInUse, 0), allowRestartForExpansion
	s.setPoolState("use1/bank", "pods=A-")
	steps := s.buildCommandPlan().Steps
	at := slices.IndexFunc(steps, func(s planner.Step) bool { return s.ID == "use1/remount/bank-0" })
	assert.Equal(t, steps[at].Payload.Condition, planner.ConditionReady)
}

func TestVolumeExpansionSteps(t *testing.T) {
	t.Parallel()
	expand, recreate := stepIDInEachCluster("grow/data-bank-0"), stepIDInEachCluster("remake/bank")
	for name, test := range map[string]struct {
		change func(*volumeFixture)
		want   string
	}{
		"the same size in other units": {func(s *volumeFixture) { s.want.Size = "10240Mi" }, ""},
		"larger":                       {func(s *volumeFixture) { s.want.Size = "20Gi" }, expand + " " + recreate},
		"one is already expanded": {
			func(s *volumeFixture) { s.want.Size, s.pvcs["use1"] = "20Gi", provisionedPVC("20Gi", "ssd") },
			"usw1/grow/data-bank-0 euw1/grow/data-bank-0 " + recreate,
		},
		"all expanded manually": {func(s *volumeFixture) {
			s.want.Size = "20Gi"
			s.setAllPVCs(provisionedPVC("20Gi",
				"ssd"))
		}, recreate},
		"expanded manually, topology unchanged": {func(s *volumeFixture) { s.setAllPVCs(provisionedPVC("20Gi", "ssd")) }, ""},
		"the drivers rounded up": {
			func(s *volumeFixture) {
				s.want.Size = "12Gi"
				s.setAllPVCs(regions.PVCState{Size: "10Gi", Capacity: "16Gi"})
			}, recreate,
		},
		"smaller request after a failed expansion": {
			func(s *volumeFixture) {
				s.want.Size, s.pvcs["use1"] = "20Gi", resizingPVC("1Pi", regions.ResizeInfeasible, time.Hour)
			}, expand + " " + recreate,
		},
		"kubelet resize still pending": {
			func(s *volumeFixture) {
				s.want.Size, s.pvcs["use1"] = "20Gi", resizingPVC("20Gi", regions.ResizeOnNode, time.Second)
			}, expand + " " + recreate,
		},
		"only a PVC needs expansion": {func(s *volumeFixture) { s.pvcs["usw1"] = provisionedPVC("5Gi", "ssd") }, "usw1/grow/data-bank-0"},
		"PVC expansion is rejected": {
			func(s *volumeFixture) {
				s.pvcs["use1"], s.offer.Refused = provisionedPVC("5Gi", "ssd"), map[string]string{"data-bank-0": "no"}
			}, "",
		},
		"PVC expansion check is forbidden": {func(s *volumeFixture) {
			s.pvcs["use1"], s.offer.Denied = provisionedPVC("5Gi", "ssd"),
				true
		}, ""},
		"with restarts": {
			func(s *volumeFixture) { s.want.Size, s.editInput = "20Gi", allowRestartForExpansion },
			expand + " " + stepIDInEachCluster("remount/bank-0") + " " + recreate,
		},
		"with an update": {
			func(s *volumeFixture) { s.want.Size, s.image = "20Gi", "B" },
			expand + " use1/partition/bank-0 use1/rest/bank usw1/partition/bank-0 usw1/rest/bank " +
				"euw1/partition/bank-0 euw1/rest/bank " + recreate,
		},
		"with one more replica": {
			func(s *volumeFixture) {
				s.want.Size = "20Gi"
				s.setLayout("us: use1*2; west: usw1*1; eu: euw1*1", "survive: {failure: zone}")
			},
			expand + " " + recreate + " use1/scale/bank-1",
		},
		"new volumes only": {func(s *volumeFixture) {
			s.want.Size, s.editInput = "5Gi", func(in *planner.Input) { in.NewVolumesOnly = true }
		}, recreate},
		"a rollback": {func(s *volumeFixture) {
			s.want.Size, s.editInput = "5Gi", func(in *planner.Input) { in.IsRollback = true }
		}, ""},
		"replace --all": {
			func(s *volumeFixture) {
				s.prepareStorageClassMigration()
				s.pvcs["usw1"] = provisionedPVC("10Gi", "nvme")
			},
			"use1/give-up/bank-0 use1/disk/bank-0 use1/remove/bank-0 euw1/give-up/bank-0 euw1/disk/bank-0 euw1/remove/bank-0",
		},
		"replace --all with nothing to move": {func(s *volumeFixture) { s.replaceAll = true }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newVolumeFixture(t, "cockroachdb")
			test.change(s)
			p := s.buildCommandPlan()
			assert.Equal(t, len(p.Refusals), 0, formatPlan(p))
			assert.Equal(t, orderedChangeStepIDs(t, p), test.want, formatPlan(p))
		})
	}
}

func TestVolumeChangeRefusals(t *testing.T) {
	t.Parallel()
	quota := func(resource string) regions.ExpansionPrecheck {
		return regions.ExpansionPrecheck{Quotas: []regions.Quota{{Name: "disks", Resource: resource, Hard: 19 << 30, Used: 10 << 30}}}
	}
	for name, test := range map[string]struct {
		change func(*volumeFixture)
		code   string
	}{
		"smaller":                              {func(s *volumeFixture) { s.want.Size = "5Gi" }, "other-disks"},
		"smaller than a manually expanded PVC": {func(s *volumeFixture) { s.pvcs["euw1"] = provisionedPVC("30Gi", "ssd") }, "other-disks"},
		"another class":                        {func(s *volumeFixture) { s.want.Class = "nvme" }, "other-disks"},
		"the StorageClass forbids expansion": {
			func(s *volumeFixture) { s.offer.Refused = map[string]string{"data-bank-0": "no"} },
			"cannot-grow",
		},
		"check timed out": {func(s *volumeFixture) { s.offer.Problem = "timeout" }, "cannot-grow"},
		"storage quota":   {func(s *volumeFixture) { s.offer = quota("requests.storage") }, "cannot-grow"},
		"quota of the StorageClass": {
			func(s *volumeFixture) { s.offer = quota("ssd.storageclass.storage.k8s.io/requests.storage") },
			"cannot-grow",
		},
		"quota of another StorageClass": {
			func(s *volumeFixture) { s.offer = quota("hdd.storageclass.storage.k8s.io/requests.storage") },
			"",
		},
		"infeasible": {
			func(s *volumeFixture) { s.pvcs["use1"] = resizingPVC("20Gi", regions.ResizeInfeasible, 0) },
			"cannot-grow",
		},
		"in use": {
			func(s *volumeFixture) { s.pvcs["use1"] = resizingPVC("20Gi", regions.ResizeInUse, 0) },
			"volume-in-use",
		},
		"no online expansion": {
			func(s *volumeFixture) { s.pvcs["use1"] = resizingPVC("20Gi", regions.ResizeOnNode, time.Hour) },
			"volume-in-use",
		},
		"in use, restart allowed": {func(s *volumeFixture) {
			s.pvcs["use1"], s.editInput = resizingPVC("20Gi", regions.ResizeInUse, 0),
				allowRestartForExpansion
		}, ""},
		"no such StorageClass": {func(s *volumeFixture) {
			s.want.Class, s.offer.Classes, s.editInput = "nvme", []string{"ssd"}, func(in *planner.Input) { in.NewVolumesOnly = true }
		}, "no-such-class"},
		"replace before the StatefulSets": {func(s *volumeFixture) { s.replaceAll = true }, "former-volumes"},
		"replace beyond a quota": {func(s *volumeFixture) {
			s.prepareStorageClassMigration()
			s.editInput = func(in *planner.Input) {
				in.Prechecks = map[string]regions.Precheck{"use1": {Quotas: quota("requests.storage").Quotas}}
			}
		}, "no-room"},
		"replace while two are down": {func(s *volumeFixture) {
			s.setLayout(nineReplicaLayout)
			s.setPoolState("use1/bank", "replicas=3 partition=3 pods=A,A~,A~")
			s.setPoolState("usw1/bank", "replicas=3 partition=3 pods=A,A,A")
			s.setPoolState("euw1/bank", "replicas=3 partition=3 pods=A,A,A")
			s.prepareStorageClassMigration()
		}, "replicas-down"},
		"replace with too much data": {func(s *volumeFixture) {
			s.prepareStorageClassMigration()
			s.editInput = func(in *planner.Input) {
				in.Headroom.Disks = []dboutput.Disk{{
					Host: planner.Hostname(s.topology, mustParseReplicaID(s, "euw1/bank-0")),
					Used: 21 << 30,
				}}
			}
		}, "no-room"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newVolumeFixture(t, "cockroachdb")
			s.want.Size = "20Gi"
			test.change(s)
			if s.replaceAll && s.live.Class == "nvme" {
				s.live.Size = s.want.Size
			}
			p := s.buildCommandPlan()
			assert.Equal(t, strings.Join(refusalCodes(p), " "), test.code, formatPlan(p))
		})
	}
}

// A plain apply recreates a missing StatefulSet. Only one with outdated PVC templates needs --new-volumes-only.
func TestReplaceAllRequiresUpdatedStatefulSets(t *testing.T) {
	t.Parallel()
	s := newVolumeFixture(t, "cockroachdb")
	s.want.Class = "nvme"
	in := s.plannerInput()
	in.Observed[0].State.StatefulSets = nil
	p := planner.BuildReplaceAll(in)
	assert.Equal(t, len(p.Refusals), 3, formatPlan(p))
	for _, r := range p.Refusals {
		assert.Equal(t, r.Code, "former-volumes")
		assert.Equal(t, strings.Contains(r.Hint, "--new-volumes-only"), r.Cluster != in.Observed[0].Cluster, "%s: %s", r.Cluster, r.Hint)
	}
}

// Without a health check, every volume could be wiped while all replicas stay ready.
func TestReplaceAllRequiresHealthCheck(t *testing.T) {
	t.Parallel()
	s := newVolumeFixture(t, "generic")
	s.prepareStorageClassMigration()
	assert.DeepEqual(t, refusalCodes(s.buildCommandPlan()), []string{"no-gate"})
}

// Another field manager's value would be lost with the StatefulSet, and the replicas would restart without it.
func TestForeignFieldsBlockStatefulSetRecreation(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]string{"priorityClassName": "cannot-remake", "dnsPolicy": ""} {
		s := newVolumeFixture(t, "cockroachdb")
		s.want.Size, s.editStatefulSet = "20Gi", func(sts *regions.StatefulSetState) {
			sts.TemplateWriters = []regions.FieldConflict{{Manager: "kubectl-edit", Field: ".spec.template.spec." + field}}
		}
		in := s.plannerInput()
		for _, o := range in.Observed {
			for _, object := range []map[string]any{o.Objects[len(o.Objects)-1].Live, o.Objects[len(o.Objects)-1].After} {
				object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)[field] = "other"
			}
		}
		assert.Equal(t, strings.Join(refusalCodes(planner.Build(in)), " "), want, field)
	}
}

// The hint contains a patch that keeps the annotation set by `kubectl rollout restart`.
func TestHintPreservesRestartedAtAnnotation(t *testing.T) {
	t.Parallel()
	const key, when = "kubectl.kubernetes.io/restartedAt", "2026-01-02T03:04:05Z"
	s := newVolumeFixture(t, "cockroachdb")
	s.want.Size, s.editStatefulSet = "20Gi", func(sts *regions.StatefulSetState) {
		sts.TemplateWriters = []regions.FieldConflict{{Manager: "kubectl-rollout", Field: ".spec.template.metadata.annotations." + key}}
	}
	in := s.plannerInput()
	sts := in.Observed[0].Objects[len(in.Observed[0].Objects)-1]
	for _, object := range []map[string]any{sts.Live, sts.After} {
		object["spec"].(map[string]any)["template"].(map[string]any)["metadata"].(map[string]any)["annotations"] = map[string]any{key: when}
	}
	p := planner.Build(in)
	assert.Equal(t, len(p.Refusals), 1, formatPlan(p))
	_, line, _ := strings.Cut(p.Refusals[0].Hint, "use1: ")
	var cluster regions.Cluster
	var patch appsv1.StatefulSet
	assert.NilError(t, yaml.Unmarshal([]byte(line), &cluster))
	assert.NilError(t, json.Unmarshal([]byte(cluster.Patches[0].Patch), &patch))
	assert.Equal(t, patch.Name+" "+patch.Spec.Template.Annotations[key], "bank "+when)
}

// The notes name the topology edit, the command to run or the GitOps controller to suspend.
func TestVolumeMismatchNotes(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*volumeFixture){
		"`size: 20Gi`":                     func(s *volumeFixture) { s.setAllPVCs(provisionedPVC("20Gi", "ssd")) },
		"`storage: {size: 30Gi}` for usw1": func(s *volumeFixture) { s.pvcs["usw1"] = provisionedPVC("30Gi", "ssd") },
		"quorate replace --all":            func(s *volumeFixture) { s.pvcs["usw1"] = provisionedPVC("10Gi", "hdd") },
		"Flux": func(s *volumeFixture) {
			s.want.Size, s.editStatefulSet = "20Gi", func(sts *regions.StatefulSetState) { sts.AppliedBy = "Flux" }
			s.topology.Spec.ScaleInProtection = regions.ScaleInProtectionDisabled // otherwise the plan is refused
		},
	} {
		s := newVolumeFixture(t, "cockroachdb")
		assert.Assert(t, !strings.Contains(strings.Join(s.buildCommandPlan().Notes, "\n"), want))
		change(s)
		assert.Assert(t, strings.Contains(strings.Join(s.buildCommandPlan().Notes, "\n"), want), "%s\n"+
			"%s", want, formatPlan(s.buildCommandPlan()))
	}
}

// The note appears even if an interrupted expansion has not reached the StatefulSets.
func TestRollbackNotesUnchangedVolumes(t *testing.T) {
	t.Parallel()
	const cannotShrink = "the volume expansion is not rolled back, because volumes cannot shrink: the PVCs in "
	for name, test := range map[string]struct {
		change func(*volumeFixture)
		want   []string
	}{
		"same volumes": {func(*volumeFixture) {}, nil},
		"expanded": {
			func(s *volumeFixture) { s.want.Size = "5Gi" },
			[]string{cannotShrink + "use1, usw1 and euw1 stay at 10Gi (the earlier topology specifies 5Gi)"},
		},
		"partly expanded": {
			func(s *volumeFixture) { s.pvcs["usw1"] = provisionedPVC("20Gi", "ssd") },
			[]string{cannotShrink + "usw1 stay at 20Gi (the earlier topology specifies 10Gi)"},
		},
		"another class": {func(s *volumeFixture) { s.want.Class = "hdd" }, []string{
			"volumes are not rolled back: the PVCs in use1, usw1 and euw1 keep their current size and StorageClass, which differ from " +
				"the earlier topology",
		}},
	} {
		s := newVolumeFixture(t, "cockroachdb")
		s.editInput = func(in *planner.Input) { in.IsRollback = true }
		test.change(s)
		assert.Check(t, slices.Equal(s.buildCommandPlan().Notes, test.want), "%s: %q", name, s.buildCommandPlan().Notes)
	}
}

// Volume expansion is irreversible, so an expansion that the saved plan did not show counts as drift.
func TestSavedPlanExpandsOnlyReviewedPVCs(t *testing.T) {
	t.Parallel()
	s := newVolumeFixture(t, "cockroachdb")
	s.image = "B"
	saved := planner.Save(s.buildCommandPlan(), s.plannerInput())
	s.pvcs["usw1"] = provisionedPVC("5Gi", "ssd")
	_, drift := planner.ReplanSaved(saved, s.plannerInput())
	assert.Equal(t, len(drift), 1)
	assert.Equal(t, drift[0].Code+" "+drift[0].Cluster, "volume usw1")
}
