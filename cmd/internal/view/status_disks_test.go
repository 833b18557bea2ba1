package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/fullness"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const gibibyte = 1 << 30

// hears calls fill for each replica of the reachable clusters. Kubelet queries are forbidden.
func (s *scene) hears(say func(h *fullness.Heard, id regions.ReplicaID, host string)) {
	profile, err := kustomize.LoadProfile(s.topology.Spec.Profile)
	assert.NilError(s.t, err)
	var heard []fullness.Heard
	var silent []string
	for _, o := range s.observed {
		if o.Unreachable != "" {
			silent = append(silent, o.Cluster)
			continue
		}
		h := fullness.Heard{State: o.State, Nodes: map[string]fullness.Node{}}
		for _, pod := range o.State.Pods {
			h.Nodes[pod.Node] = fullness.Node{Problem: "no permission to query the kubelets (nodes/proxy)"}
			say(&h, pod.ID, planner.Host(s.topology, pod.ID))
		}
		heard = append(heard, h)
	}
	s.fullness = fullness.Of(s.topology, profile.Hooks, heard, silent)
}

// filled makes usw1/bank-1 use the given GiB of 100, and all other replicas 30.
func (s *scene) filled(used int64) {
	s.hears(func(h *fullness.Heard, id regions.ReplicaID, host string) {
		disk := answers.Disk{Host: host, Capacity: 100 * gibibyte, Available: 70 * gibibyte}
		if id == bank("usw1", 1) {
			disk.Available = (100 - used) * gibibyte
		}
		h.Disks = append(h.Disks, disk)
	})
}

// sized switches to etcd, with sizes in percent of the quota.
func (s *scene) sized(size, inUse int64, alarm bool) {
	s.etcd("")
	s.hears(func(h *fullness.Heard, _ regions.ReplicaID, host string) {
		const part = 2*gibibyte/100 + 1
		h.Members = append(h.Members, answers.Space{
			Host: host, Size: size * part, InUse: inUse * part, Quota: 2 * gibibyte, Revision: 4711, Alarm: alarm,
		})
	})
	if alarm {
		s.unwell = []string{"bank-0.use1 is not healthy: Active Alarm(s): NOSPACE"}
	}
}

// volumes gives all replicas and StatefulSets 10Gi volumes, and sets the topology's size and StorageClass.
func (s *scene) volumes(size, class string) {
	s.desired = map[string][]map[string]any{}
	for i := range s.observed {
		state := &s.observed[i].State
		state.StatefulSets[0].Volumes = []regions.VolumeTemplate{{Name: "datadir", Size: "10Gi", Class: "standard"}}
		for n := range 3 {
			state.Claims = append(state.Claims, regions.ClaimState{
				Name: fmt.Sprint("datadir-bank-", n), Phase: "Bound", Size: "10Gi", Capacity: "10Gi", Class: "standard",
			})
		}
		s.desired[state.Cluster] = []map[string]any{{
			"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": "bank"},
			"spec": map[string]any{"volumeClaimTemplates": []any{map[string]any{
				"metadata": map[string]any{"name": "datadir"},
				"spec": map[string]any{
					"storageClassName": class, "resources": map[string]any{"requests": map[string]any{"storage": size}},
				},
			}}},
		}}
	}
}

// growing marks that many PVCs as expanded to 20Gi, and the next one as being expanded.
func (s *scene) growing(grown int, next regions.Resize) {
	s.volumes("20Gi", "standard")
	for n := range min(grown+1, 9) {
		claim := &s.observed[n/3].State.Claims[n%3]
		if claim.Size = "20Gi"; n < grown {
			claim.Capacity = "20Gi"
		} else {
			claim.Resize = next
		}
	}
}

func (s *scene) remade() {
	for i, o := range s.observed {
		s.observed[i].State.StatefulSets[0].Volumes = regions.VolumesOf(s.desired[o.Cluster][0])
	}
}

func diskScenes() map[string]stateScene {
	storage := regions.Change{Kind: regions.ChangeStorage, From: "10Gi", To: "20Gi"}
	return map[string]stateScene{
		"disks-have-room": {condition.Well, func(s *scene) { s.volumes("10Gi", "standard"); s.filled(79) }},
		"filling":         {condition.Filling, func(s *scene) { s.filled(80) }},
		"filling-silent":  {condition.SilentOnes, func(s *scene) { s.silent("euw1"); s.filled(91) }},
		"fullness-unknown": {condition.Well, func(s *scene) {
			s.hears(func(h *fullness.Heard, _ regions.ReplicaID, _ string) {
				h.DatabaseProblem = "no permission to query the database (pods/exec)"
			})
		}},
		"quota-has-room":      {condition.Well, func(s *scene) { s.sized(40, 30, false) }},
		"quota-filling":       {condition.Filling, func(s *scene) { s.sized(85, 84, false) }},
		"quota-fragmented":    {condition.Filling, func(s *scene) { s.sized(85, 20, false) }},
		"no-space":            {condition.NoSpace, func(s *scene) { s.sized(100, 99, true) }},
		"no-space-fragmented": {condition.NoSpace, func(s *scene) { s.sized(100, 20, true) }},
		"no-space-raised":     {condition.NoSpace, func(s *scene) { s.topology.Spec.DataQuota = "4Gi"; s.sized(100, 99, true) }},
		"no-space-any-more":   {condition.NoSpace, func(s *scene) { s.sized(20, 20, true) }},
		"volumes-smaller":     {condition.OtherVolumes, func(s *scene) { s.volumes("20Gi", "standard"); s.filled(85) }},
		"volumes-growing": {condition.Code(condition.Resizing), func(s *scene) {
			s.growing(4, regions.Resize{})
			s.run("quorate apply", "", storage)
		}},
		"volumes-failed": {condition.Unfinished, func(s *scene) {
			s.growing(4, regions.Resize{Stage: regions.ResizeFailed, Answer: "rpc error: quota SSD_TOTAL_GB exceeded"})
			s.run("quorate apply", regions.OutcomeFailed, storage)
			s.in("use1").State.Lease = nil
		}},
		"volumes-grown": {condition.OtherVolumes, func(s *scene) { s.growing(9, regions.Resize{}) }},
		"volumes-without-set": {condition.Attention, func(s *scene) {
			s.growing(9, regions.Resize{})
			state := &s.in("use1").State
			state.StatefulSets = nil
			for n := range state.Pods {
				state.Pods[n].Loose = &regions.LoosePod{}
			}
			s.topology.Spec.Survive.Failure = regions.FailureNone
		}},
		"volumes-of-another-class": {condition.Filling, func(s *scene) { s.volumes("10Gi", "fast"); s.remade(); s.filled(85) }},
	}
}

// The summary and the JSON suggest the same command for the most urgent volume.
func TestWhatHelpsAVolume(t *testing.T) {
	t.Parallel()
	const apply, restart, all = "quorate apply", "quorate apply --restart-to-expand", "quorate replace --all"
	stage := func(stage regions.ResizeStage, minutes int) func(*scene) {
		return func(s *scene) { s.growing(4, regions.Resize{Stage: stage, Since: s.ago(minutes)}) }
	}
	for name, test := range map[string]struct {
		edit    func(*scene)
		command string
	}{
		"infeasible":                   {stage(regions.ResizeInfeasible, 1), apply},
		"in use":                       {stage(regions.ResizeInUse, 1), restart},
		"node resize just started":     {stage(regions.ResizeOnNode, 1), apply},
		"node resize pending for long": {stage(regions.ResizeOnNode, 5), restart},
		"as long as a run": {func(s *scene) { stage(regions.ResizeOnNode, 2)(s); s.topology.Spec.Rollout.Timeout = "2m" },
			restart},
		"on no node": {func(s *scene) { stage(regions.ResizeOnNode, 5)(s); s.observed[1].State.Pods[1].Node = "" },
			apply},
		"larger":             {func(s *scene) { s.volumes("5Gi", "standard") }, "quorate apply --new-volumes-only"},
		"larger, and remade": {func(s *scene) { s.volumes("5Gi", "standard"); s.remade() }, all},
		"class, and remade":  {func(s *scene) { s.volumes("10Gi", "fast"); s.remade() }, all},
	} {
		s := newScene(t)
		test.edit(s)
		var out bytes.Buffer
		assert.NilError(t, s.status().JSON(&out))
		var read struct {
			State, Sentence string
			Volumes         []struct{ Command string }
		}
		assert.NilError(t, json.Unmarshal(out.Bytes(), &read))
		assert.Check(t, read.State == "volumes" && read.Volumes[0].Command == test.command, "%s: %+v", name, read)
		assert.Check(t, strings.Contains(read.Sentence, "`"+test.command+"`"), "%s: %s", name, read.Sentence)
	}
}

// No run can change those volumes, so the status suggests nothing.
func TestVolumesOfAnEvacuatedRegionWait(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.volumes("20Gi", "standard")
	s.evacuated(0)
	assert.Equal(t, len(s.status().Volumes), 6)
}

// A new block is printed only when usage changes by a percent.
func TestWatchingIgnoresSmallGrowth(t *testing.T) {
	t.Parallel()
	for _, asJSON := range []bool{false, true} {
		var out bytes.Buffer
		watching := NewWatching(&out, nil, Style{}, asJSON)
		show := func(percent, more int64) bool {
			s := newScene(t)
			s.filled(percent)
			s.fullness.Disks[0].Used += more
			out.Reset()
			assert.NilError(t, watching.Show(s.status()))
			return strings.Contains(out.String(), "usw1/bank-1")
		}
		assert.DeepEqual(t, []bool{show(85, 0), show(85, gibibyte/2), show(86, 0)}, []bool{true, false, true})
	}
}
