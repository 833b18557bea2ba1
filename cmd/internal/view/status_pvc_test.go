package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

const gibibyte = 1 << 30

// setUsageReadings calls fill for each replica of the reachable clusters. Kubelet queries are forbidden.
func (s *statusFixture) setUsageReadings(fill func(h *diskusage.ClusterObservation, id regions.ReplicaID, host string)) {
	profile, err := kustomize.LoadProfile(s.topology.Spec.Profile)
	assert.NilError(s.t, err)
	var readings []diskusage.ClusterObservation
	var unreachable []string
	for _, o := range s.observed {
		if o.Unreachable != "" {
			unreachable = append(unreachable, o.Cluster)
			continue
		}
		h := diskusage.ClusterObservation{State: o.State, Nodes: map[string]diskusage.KubeletStats{}}
		for _, pod := range o.State.Pods {
			h.Nodes[pod.Node] = diskusage.KubeletStats{Problem: "no permission to query the kubelets (nodes/proxy)"}
			fill(&h, pod.ID, planner.Hostname(s.topology, pod.ID))
		}
		readings = append(readings, h)
	}
	s.diskUsage = diskusage.BuildReport(s.topology, profile.Hooks, readings, unreachable)
}

// setDiskUsage makes usw1/bank-1 use the given GiB of 100, and all other replicas 30.
func (s *statusFixture) setDiskUsage(used int64) {
	s.setUsageReadings(func(h *diskusage.ClusterObservation, id regions.ReplicaID, host string) {
		disk := dboutput.Disk{Host: host, Capacity: 100 * gibibyte, Available: 70 * gibibyte}
		if id == bankReplica("usw1", 1) {
			disk.Available = (100 - used) * gibibyte
		}
		h.Disks = append(h.Disks, disk)
	})
}

// setEtcdQuotaUsage switches to etcd, with sizes in percent of the quota.
func (s *statusFixture) setEtcdQuotaUsage(size, inUse int64, alarm bool) {
	s.useEtcd("")
	s.setUsageReadings(func(h *diskusage.ClusterObservation, _ regions.ReplicaID, host string) {
		const part = 2*gibibyte/100 + 1
		h.Members = append(h.Members, dboutput.QuotaUsage{
			Host: host, Size: size * part, InUse: inUse * part, Quota: 2 * gibibyte, Revision: 4711, Alarm: alarm,
		})
	})
	if alarm {
		s.healthProblems = []string{"bank-0.use1 is not healthy: Active Alarm(s): NOSPACE"}
	}
}

// setDesiredVolumes gives all replicas and StatefulSets 10Gi volumes, and sets the topology's size and StorageClass.
func (s *statusFixture) setDesiredVolumes(size, class string) {
	s.desired = map[string][]map[string]any{}
	for i := range s.observed {
		state := &s.observed[i].State
		state.StatefulSets[0].Volumes = []regions.VolumeTemplate{{Name: "datadir", Size: "10Gi", Class: "standard"}}
		for n := range 3 {
			state.PVCs = append(state.PVCs, regions.PVCState{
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

// setExpansionProgress marks that many PVCs as expanded to 20Gi, and the next one as being expanded.
func (s *statusFixture) setExpansionProgress(expanded int, next regions.Resize) {
	s.setDesiredVolumes("20Gi", "standard")
	for n := range min(expanded+1, 9) {
		pvc := &s.observed[n/3].State.PVCs[n%3]
		if pvc.Size = "20Gi"; n < expanded {
			pvc.Capacity = "20Gi"
		} else {
			pvc.Resize = next
		}
	}
}

func (s *statusFixture) updateClaimTemplates() {
	for i, o := range s.observed {
		s.observed[i].State.StatefulSets[0].Volumes = regions.VolumeTemplatesOf(s.desired[o.Cluster][0])
	}
}

func volumeStatusCases() map[string]statusCase {
	storage := regions.Change{Kind: regions.ChangeStorage, From: "10Gi", To: "20Gi"}
	return map[string]statusCase{
		"disks-have-room": {condition.Healthy, func(s *statusFixture) { s.setDesiredVolumes("10Gi", "standard"); s.setDiskUsage(79) }},
		"filling":         {condition.HighDiskUsage, func(s *statusFixture) { s.setDiskUsage(80) }},
		"filling-silent":  {condition.ClustersUnreachable, func(s *statusFixture) { s.markUnreachable("euw1"); s.setDiskUsage(91) }},
		"fullness-unknown": {condition.Healthy, func(s *statusFixture) {
			s.setUsageReadings(func(h *diskusage.ClusterObservation, _ regions.ReplicaID, _ string) {
				h.DatabaseProblem = "no permission to query the database (pods/exec)"
			})
		}},
		"quota-has-room":      {condition.Healthy, func(s *statusFixture) { s.setEtcdQuotaUsage(40, 30, false) }},
		"quota-filling":       {condition.HighDiskUsage, func(s *statusFixture) { s.setEtcdQuotaUsage(85, 84, false) }},
		"quota-fragmented":    {condition.HighDiskUsage, func(s *statusFixture) { s.setEtcdQuotaUsage(85, 20, false) }},
		"no-space":            {condition.NoSpace, func(s *statusFixture) { s.setEtcdQuotaUsage(100, 99, true) }},
		"no-space-fragmented": {condition.NoSpace, func(s *statusFixture) { s.setEtcdQuotaUsage(100, 20, true) }},
		"no-space-raised": {condition.NoSpace, func(s *statusFixture) {
			s.topology.Spec.DataQuota = "4Gi"
			s.setEtcdQuotaUsage(100,
				99, true)
		}},
		"no-space-any-more": {condition.NoSpace, func(s *statusFixture) { s.setEtcdQuotaUsage(20, 20, true) }},
		"volumes-smaller": {condition.VolumesOutOfSync, func(s *statusFixture) {
			s.setDesiredVolumes("20Gi",
				"standard")
			s.setDiskUsage(85)
		}},
		"volumes-growing": {condition.Code(condition.ChangingVolumes), func(s *statusFixture) {
			s.setExpansionProgress(4, regions.Resize{})
			s.recordRun("quorate apply", "", storage)
		}},
		"volumes-failed": {condition.RunIncomplete, func(s *statusFixture) {
			s.setExpansionProgress(4, regions.Resize{Stage: regions.ResizeFailed, Message: "rpc error: quota SSD_TOTAL_GB exceeded"})
			s.recordRun("quorate apply", regions.OutcomeFailed, storage)
			s.observationOf("use1").State.Lease = nil
		}},
		"volumes-grown": {condition.VolumesOutOfSync, func(s *statusFixture) { s.setExpansionProgress(9, regions.Resize{}) }},
		"volumes-without-set": {condition.NeedsAttention, func(s *statusFixture) {
			s.setExpansionProgress(9, regions.Resize{})
			state := &s.observationOf("use1").State
			state.StatefulSets = nil
			for n := range state.Pods {
				state.Pods[n].Orphaned = &regions.OrphanedPod{}
			}
			s.topology.Spec.Survive.Failure = regions.FailureNone
		}},
		"volumes-of-another-class": {condition.HighDiskUsage, func(s *statusFixture) {
			s.setDesiredVolumes("10Gi", "fast")
			s.updateClaimTemplates()
			s.setDiskUsage(85)
		}},
	}
}

// The summary and the JSON suggest the same command for the most urgent volume.
func TestStatusSuggestsVolumeCommand(t *testing.T) {
	t.Parallel()
	const apply, restart, all = "quorate apply", "quorate apply --restart-to-expand", "quorate replace --all"
	stage := func(stage regions.ResizeStage, minutes int) func(*statusFixture) {
		return func(s *statusFixture) {
			s.setExpansionProgress(4, regions.Resize{Stage: stage, Since: s.minutesAgo(minutes)})
		}
	}
	for name, test := range map[string]struct {
		edit    func(*statusFixture)
		command string
	}{
		"infeasible":                   {stage(regions.ResizeInfeasible, 1), apply},
		"in use":                       {stage(regions.ResizeInUse, 1), restart},
		"node resize just started":     {stage(regions.ResizeOnNode, 1), apply},
		"node resize pending for long": {stage(regions.ResizeOnNode, 5), restart},
		"as long as a run": {
			func(s *statusFixture) { stage(regions.ResizeOnNode, 2)(s); s.topology.Spec.Rollout.Timeout = "2m" },
			restart,
		},
		"on no node": {
			func(s *statusFixture) { stage(regions.ResizeOnNode, 5)(s); s.observed[1].State.Pods[1].Node = "" },
			apply,
		},
		"larger":             {func(s *statusFixture) { s.setDesiredVolumes("5Gi", "standard") }, "quorate apply --new-volumes-only"},
		"larger, and remade": {func(s *statusFixture) { s.setDesiredVolumes("5Gi", "standard"); s.updateClaimTemplates() }, all},
		"class, and remade":  {func(s *statusFixture) { s.setDesiredVolumes("10Gi", "fast"); s.updateClaimTemplates() }, all},
	} {
		s := newStatusFixture(t)
		test.edit(s)
		var out bytes.Buffer
		assert.NilError(t, s.buildStatus().WriteJSON(&out))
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
func TestStatusIgnoresVolumesOfEvacuatedRegion(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	s.setDesiredVolumes("20Gi", "standard")
	s.evacuateFirstRegion(0)
	assert.Equal(t, len(s.buildStatus().Volumes), 6)
}

// A new block is printed only when usage changes by a percent.
func TestStatusWatcherIgnoresSmallUsageChanges(t *testing.T) {
	t.Parallel()
	for _, asJSON := range []bool{false, true} {
		var out bytes.Buffer
		watcher := NewStatusWatcher(&out, nil, Style{}, asJSON)
		show := func(percent, more int64) bool {
			s := newStatusFixture(t)
			s.setDiskUsage(percent)
			s.diskUsage.Disks[0].Used += more
			out.Reset()
			assert.NilError(t, watcher.ShowStatus(s.buildStatus()))
			return strings.Contains(out.String(), "usw1/bank-1")
		}
		assert.DeepEqual(t, []bool{show(85, 0), show(85, gibibyte/2), show(86, 0)}, []bool{true, false, true})
	}
}
