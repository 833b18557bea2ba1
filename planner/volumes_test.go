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
	"quorate.dev/quorate/regions"
)

// store is a memberFixture with one replica per cluster, whose PVC templates and PVCs have a size and a StorageClass.
type store struct {
	*crew
	want, live regions.VolumeTemplate
	claims     map[string]regions.ClaimState // by cluster, if different from the live template
	offer      regions.StorageOffer          // of use1
	set        func(*regions.StatefulSetState)
	all        bool // plan replace --all
}

const oneEach = "us: use1*1; west: usw1*1; eu: euw1*1"

func newStore(t *testing.T, profile string) *store {
	t.Helper()
	was := regions.VolumeTemplate{Name: "data", Size: "10Gi", Class: "ssd"}
	return &store{
		crew: newCrew(t, profile, oneEach), want: was, live: was, claims: map[string]regions.ClaimState{},
		set: func(*regions.StatefulSetState) {},
	}
}

func withVolume(set map[string]any, v regions.VolumeTemplate) map[string]any {
	out, spec := maps.Clone(set), maps.Clone(set["spec"].(map[string]any))
	out["spec"], spec["volumeClaimTemplates"] = spec, []any{map[string]any{
		"metadata": map[string]any{"name": v.Name},
		"spec":     map[string]any{"storageClassName": v.Class, "resources": map[string]any{"requests": map[string]any{"storage": v.Size}}},
	}}
	return out
}

func (s *store) in() planner.Input {
	in := s.crew.in()
	in.Now, in.Offers = time.Unix(3600, 0), map[string]regions.StorageOffer{"use1": s.offer}
	for _, o := range in.Observed {
		at := slices.IndexFunc(o.Objects, func(object regions.ObjectState) bool { return object.Ref.Is("StatefulSet") })
		if at < 0 {
			continue
		}
		object := &o.Objects[at]
		in.Desired[o.Cluster][at], object.After = withVolume(in.Desired[o.Cluster][at], s.want), withVolume(object.After, s.want)
		object.Live, o.State.StatefulSets[0].Volumes = withVolume(object.Live, s.live), []regions.VolumeTemplate{s.live}
		s.set(&o.State.StatefulSets[0])
		for i, c := range o.State.Claims {
			own, differs := s.claims[o.Cluster]
			if !differs {
				own = has(s.live.Size, s.live.Class)
			}
			own.Name, own.Phase = c.Name, c.Phase
			o.State.Claims[i] = own
		}
	}
	return in
}

func has(size, class string) regions.ClaimState {
	return regions.ClaimState{Size: size, Capacity: size, Class: class}
}

// asks returns a 10Gi PVC that requests size and has been in a resize stage for age.
func asks(size string, stage regions.ResizeStage, lasts time.Duration) regions.ClaimState {
	return regions.ClaimState{
		Size: size, Capacity: "10Gi", Class: "ssd", Resize: regions.Resize{Stage: stage, Since: time.Unix(3600, 0).Add(-lasts)},
	}
}

func (s *store) everywhere(c regions.ClaimState) {
	s.claims = map[string]regions.ClaimState{"use1": c, "usw1": c, "euw1": c}
}

func (s *store) plan() *planner.Plan {
	if s.all {
		return planner.BuildReplaceAll(s.in())
	}
	return planner.Build(s.in())
}

// moving sets up replace --all, with PVC templates that have another StorageClass than the PVCs.
func (s *store) moving() {
	s.everywhere(has("10Gi", "ssd"))
	s.want.Class, s.live.Class, s.all = "nvme", "nvme", true
}

func restartToGrow(in *planner.Input) { in.RestartToGrow = true }

func inEach(step string) string { return "use1/" + step + " usw1/" + step + " euw1/" + step }

func TestSizeAndClassOnRecord(t *testing.T) {
	t.Parallel()
	s := newStore(t, "cockroachdb")
	s.want.Size, s.want.Class, s.wish = "5Gi", "nvme", func(in *planner.Input) { in.NewDisks = true }
	assert.DeepEqual(t, planner.WhatChanges(s.in(), s.plan()), []regions.Change{
		{Kind: regions.ChangeStorage, From: "ssd", To: "nvme"}, {Kind: regions.ChangeStorage, From: "10Gi", To: "5Gi"},
	})
}

// This holds even while the replica's previous pod still exists.
func TestAPodOnItsWayOutIsNotRemounted(t *testing.T) {
	t.Parallel()
	for _, pods := range []string{"A-", "A~"} {
		s := newStore(t, "cockroachdb")
		s.want.Size, s.claims["use1"], s.wish = "20Gi", asks("20Gi", regions.ResizeInUse, 0), restartToGrow
		s.put("use1/bank", "replicas=0 claims=1 pods="+pods)
		p := s.plan()
		assert.DeepEqual(t, refused(p), []string(nil))
		first := slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.Payload.Missing || s.Kind == planner.KindRemount })
		assert.Assert(t, p.Steps[first].Payload.Missing, "%s: %s comes first", pods, p.Steps[first].ID)
	}
}

// A terminating pod must not be mistaken for one with a full disk, which is restarted without a preceding health check.
func TestAPodThatEndsIsRemountedLikeTheOthers(t *testing.T) {
	t.Parallel()
	s := newStore(t, "cockroachdb")
	s.want.Size, s.claims["use1"], s.wish = "20Gi", asks("20Gi", regions.ResizeInUse, 0), restartToGrow
	s.put("use1/bank", "pods=A-")
	steps := s.plan().Steps
	at := slices.IndexFunc(steps, func(s planner.Step) bool { return s.ID == "use1/remount/bank-0" })
	assert.Equal(t, steps[at].Payload.Condition, planner.ConditionReady)
}

func TestCourseOfGrowth(t *testing.T) {
	t.Parallel()
	grown, anew := inEach("grow/data-bank-0"), inEach("remake/bank")
	for name, test := range map[string]struct {
		change func(*store)
		want   string
	}{
		"the same size in other units": {func(s *store) { s.want.Size = "10240Mi" }, ""},
		"larger":                       {func(s *store) { s.want.Size = "20Gi" }, grown + " " + anew},
		"one is already expanded": {
			func(s *store) { s.want.Size, s.claims["use1"] = "20Gi", has("20Gi", "ssd") },
			"usw1/grow/data-bank-0 euw1/grow/data-bank-0 " + anew,
		},
		"all expanded manually":                 {func(s *store) { s.want.Size = "20Gi"; s.everywhere(has("20Gi", "ssd")) }, anew},
		"expanded manually, topology unchanged": {func(s *store) { s.everywhere(has("20Gi", "ssd")) }, ""},
		"the drivers rounded up": {
			func(s *store) { s.want.Size = "12Gi"; s.everywhere(regions.ClaimState{Size: "10Gi", Capacity: "16Gi"}) }, anew,
		},
		"smaller request after a failed expansion": {
			func(s *store) {
				s.want.Size, s.claims["use1"] = "20Gi", asks("1Pi", regions.ResizeInfeasible, time.Hour)
			}, grown + " " + anew,
		},
		"kubelet resize still pending": {
			func(s *store) {
				s.want.Size, s.claims["use1"] = "20Gi", asks("20Gi", regions.ResizeOnNode, time.Second)
			}, grown + " " + anew,
		},
		"only a PVC needs expansion": {func(s *store) { s.claims["usw1"] = has("5Gi", "ssd") }, "usw1/grow/data-bank-0"},
		"PVC expansion is rejected": {
			func(s *store) {
				s.claims["use1"], s.offer.Refused = has("5Gi", "ssd"), map[string]string{"data-bank-0": "no"}
			}, "",
		},
		"PVC expansion check is forbidden": {func(s *store) { s.claims["use1"], s.offer.Denied = has("5Gi", "ssd"), true }, ""},
		"with restarts": {
			func(s *store) { s.want.Size, s.wish = "20Gi", restartToGrow }, grown + " " + inEach("remount/bank-0") + " " + anew,
		},
		"with an update": {
			func(s *store) { s.want.Size, s.image = "20Gi", "B" },
			grown + " use1/partition/bank-0 use1/rest/bank usw1/partition/bank-0 usw1/rest/bank " +
				"euw1/partition/bank-0 euw1/rest/bank " + anew,
		},
		"with one more replica": {
			func(s *store) { s.want.Size = "20Gi"; s.wants("us: use1*2; west: usw1*1; eu: euw1*1") },
			grown + " " + anew + " use1/scale/bank-1",
		},
		"new volumes only": {func(s *store) { s.want.Size, s.wish = "5Gi", func(in *planner.Input) { in.NewDisks = true } }, anew},
		"a rollback":       {func(s *store) { s.want.Size, s.wish = "5Gi", func(in *planner.Input) { in.GoesBack = true } }, ""},
		"replace --all": {
			func(s *store) { s.moving(); s.claims["usw1"] = has("10Gi", "nvme") },
			"use1/give-up/bank-0 use1/disk/bank-0 use1/remove/bank-0 euw1/give-up/bank-0 euw1/disk/bank-0 euw1/remove/bank-0",
		},
		"replace --all with nothing to move": {func(s *store) { s.all = true }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStore(t, "cockroachdb")
			test.change(s)
			p := s.plan()
			assert.Equal(t, len(p.Refusals), 0, text(p))
			assert.Equal(t, course(t, p), test.want, text(p))
		})
	}
}

func TestRefusedVolumes(t *testing.T) {
	t.Parallel()
	quota := func(resource string) regions.StorageOffer {
		return regions.StorageOffer{Quotas: []regions.Quota{{Name: "disks", Resource: resource, Hard: 19 << 30, Used: 10 << 30}}}
	}
	for name, test := range map[string]struct {
		change func(*store)
		code   string
	}{
		"smaller":                              {func(s *store) { s.want.Size = "5Gi" }, "other-disks"},
		"smaller than a manually expanded PVC": {func(s *store) { s.claims["euw1"] = has("30Gi", "ssd") }, "other-disks"},
		"another class":                        {func(s *store) { s.want.Class = "nvme" }, "other-disks"},
		"the StorageClass forbids expansion": {func(s *store) { s.offer.Refused = map[string]string{"data-bank-0": "no"} },
			"cannot-grow"},
		"check timed out": {func(s *store) { s.offer.Problem = "timeout" }, "cannot-grow"},
		"storage quota":   {func(s *store) { s.offer = quota("requests.storage") }, "cannot-grow"},
		"quota of the StorageClass": {func(s *store) { s.offer = quota("ssd.storageclass.storage.k8s.io/requests.storage") },
			"cannot-grow"},
		"quota of another StorageClass": {func(s *store) { s.offer = quota("hdd.storageclass.storage.k8s.io/requests.storage") },
			""},
		"infeasible": {func(s *store) { s.claims["use1"] = asks("20Gi", regions.ResizeInfeasible, 0) },
			"cannot-grow"},
		"in use": {func(s *store) { s.claims["use1"] = asks("20Gi", regions.ResizeInUse, 0) },
			"volume-in-use"},
		"no online expansion": {func(s *store) { s.claims["use1"] = asks("20Gi", regions.ResizeOnNode, time.Hour) },
			"volume-in-use"},
		"in use, restart allowed": {func(s *store) {
			s.claims["use1"], s.wish = asks("20Gi", regions.ResizeInUse, 0),
				restartToGrow
		}, ""},
		"no such StorageClass": {func(s *store) {
			s.want.Class, s.offer.Classes, s.wish = "nvme", []string{"ssd"}, func(in *planner.Input) { in.NewDisks = true }
		}, "no-such-class"},
		"replace before the StatefulSets": {func(s *store) { s.all = true }, "former-volumes"},
		"replace beyond a quota": {func(s *store) {
			s.moving()
			s.wish = func(in *planner.Input) {
				in.Prechecks = map[string]regions.Precheck{"use1": {Quotas: quota("requests.storage").Quotas}}
			}
		}, "no-room"},
		"replace while two are down": {func(s *store) {
			s.wants(three)
			s.put("use1/bank", "replicas=3 partition=3 pods=A,A~,A~")
			s.put("usw1/bank", "replicas=3 partition=3 pods=A,A,A")
			s.put("euw1/bank", "replicas=3 partition=3 pods=A,A,A")
			s.moving()
		}, "replicas-down"},
		"replace with too much data": {func(s *store) {
			s.moving()
			s.wish = func(in *planner.Input) {
				in.Room.Disks = []planner.Disk{{Host: planner.Host(s.topology, named(s, "euw1/bank-0")), Used: 21 << 30}}
			}
		}, "no-room"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStore(t, "cockroachdb")
			s.want.Size = "20Gi"
			test.change(s)
			if s.all && s.live.Class == "nvme" {
				s.live.Size = s.want.Size
			}
			p := s.plan()
			assert.Equal(t, strings.Join(refused(p), " "), test.code, text(p))
		})
	}
}

// A plain apply recreates a missing StatefulSet. Only one with outdated PVC templates needs --new-volumes-only.
func TestAllAreReplacedOnlyWithTheirSets(t *testing.T) {
	t.Parallel()
	s := newStore(t, "cockroachdb")
	s.want.Class = "nvme"
	in := s.in()
	in.Observed[0].State.StatefulSets = nil
	p := planner.BuildReplaceAll(in)
	assert.Equal(t, len(p.Refusals), 3, text(p))
	for _, r := range p.Refusals {
		assert.Equal(t, r.Code, "former-volumes")
		assert.Equal(t, strings.Contains(r.Hint, "--new-volumes-only"), r.Cluster != in.Observed[0].Cluster, "%s: %s", r.Cluster, r.Hint)
	}
}

// Without a health check, every volume could be wiped while all replicas stay ready.
func TestAllAreReplacedOnlyWithAGate(t *testing.T) {
	t.Parallel()
	s := newStore(t, "generic")
	s.moving()
	assert.DeepEqual(t, refused(s.plan()), []string{"no-gate"})
}

// Another field manager's value would be lost with the StatefulSet, and the replicas would restart without it.
func TestFieldsOfOthersKeepAStatefulSet(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]string{"priorityClassName": "cannot-remake", "dnsPolicy": ""} {
		s := newStore(t, "cockroachdb")
		s.want.Size, s.set = "20Gi", func(set *regions.StatefulSetState) {
			set.TemplateWriters = []regions.FieldConflict{{Manager: "kubectl-edit", Field: ".spec.template.spec." + field}}
		}
		in := s.in()
		for _, o := range in.Observed {
			for _, object := range []map[string]any{o.Objects[len(o.Objects)-1].Live, o.Objects[len(o.Objects)-1].After} {
				object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)[field] = "other"
			}
		}
		assert.Equal(t, strings.Join(refused(planner.Build(in)), " "), want, field)
	}
}

// The hint contains a patch that keeps the annotation set by `kubectl rollout restart`.
func TestRestartedAtCanBeKept(t *testing.T) {
	t.Parallel()
	const key, when = "kubectl.kubernetes.io/restartedAt", "2026-01-02T03:04:05Z"
	s := newStore(t, "cockroachdb")
	s.want.Size, s.set = "20Gi", func(set *regions.StatefulSetState) {
		set.TemplateWriters = []regions.FieldConflict{{Manager: "kubectl-rollout", Field: ".spec.template.metadata.annotations." + key}}
	}
	in := s.in()
	set := in.Observed[0].Objects[len(in.Observed[0].Objects)-1]
	for _, object := range []map[string]any{set.Live, set.After} {
		object["spec"].(map[string]any)["template"].(map[string]any)["metadata"].(map[string]any)["annotations"] = map[string]any{key: when}
	}
	p := planner.Build(in)
	assert.Equal(t, len(p.Refusals), 1, text(p))
	_, line, _ := strings.Cut(p.Refusals[0].Hint, "use1: ")
	var cluster regions.Cluster
	var patch appsv1.StatefulSet
	assert.NilError(t, yaml.Unmarshal([]byte(line), &cluster))
	assert.NilError(t, json.Unmarshal([]byte(cluster.Patches[0].Patch), &patch))
	assert.Equal(t, patch.Name+" "+patch.Spec.Template.Annotations[key], "bank "+when)
}

// The notes name the topology edit, the command to run or the GitOps controller to suspend.
func TestNotesOnVolumes(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*store){
		"`size: 20Gi`":                     func(s *store) { s.everywhere(has("20Gi", "ssd")) },
		"`storage: {size: 30Gi}` for usw1": func(s *store) { s.claims["usw1"] = has("30Gi", "ssd") },
		"quorate replace --all":            func(s *store) { s.claims["usw1"] = has("10Gi", "hdd") },
		"Flux": func(s *store) {
			s.want.Size, s.set = "20Gi", func(set *regions.StatefulSetState) { set.AppliedBy = "Flux" }
		},
	} {
		s := newStore(t, "cockroachdb")
		assert.Assert(t, !strings.Contains(strings.Join(s.plan().Notes, "\n"), want))
		change(s)
		assert.Assert(t, strings.Contains(strings.Join(s.plan().Notes, "\n"), want), "%s\n%s", want, text(s.plan()))
	}
}

// The note appears even if an interrupted expansion has not reached the StatefulSets.
func TestRollbackSaysThatVolumesStay(t *testing.T) {
	t.Parallel()
	const cannotShrink = "the volume expansion is not rolled back, because volumes cannot shrink: the PVCs in "
	for name, test := range map[string]struct {
		change func(*store)
		want   []string
	}{
		"same volumes": {func(*store) {}, nil},
		"expanded": {
			func(s *store) { s.want.Size = "5Gi" },
			[]string{cannotShrink + "use1, usw1 and euw1 stay at 10Gi (the earlier topology specifies 5Gi)"},
		},
		"partly expanded": {
			func(s *store) { s.claims["usw1"] = has("20Gi", "ssd") },
			[]string{cannotShrink + "usw1 stay at 20Gi (the earlier topology specifies 10Gi)"},
		},
		"another class": {func(s *store) { s.want.Class = "hdd" }, []string{
			"volumes are not rolled back: the PVCs in use1, usw1 and euw1 keep their current size and StorageClass, which differ from " +
				"the earlier topology",
		}},
	} {
		s := newStore(t, "cockroachdb")
		s.wish = func(in *planner.Input) { in.GoesBack = true }
		test.change(s)
		assert.Check(t, slices.Equal(s.plan().Notes, test.want), "%s: %q", name, s.plan().Notes)
	}
}

// Volume expansion is irreversible, so an expansion that the saved plan did not show counts as drift.
func TestSavedPlanEnlargesOnlyWhatItShows(t *testing.T) {
	t.Parallel()
	s := newStore(t, "cockroachdb")
	s.image = "B"
	saved := planner.Save(s.plan(), s.in())
	s.claims["usw1"] = has("5Gi", "ssd")
	_, moved := planner.Continue(saved, s.in())
	assert.Equal(t, len(moved), 1)
	assert.Equal(t, moved[0].Code+" "+moved[0].Cluster, "volume usw1")
}
