package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// moveQuotaFromImageTagToFlag replaces the "-quota-SIZE" image suffix of every container in value by --quota-backend-bytes.
func moveQuotaFromImageTagToFlag(value any) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			moveQuotaFromImageTagToFlag(item)
		}
	case map[string]any:
		if image, quota, has := strings.Cut(fmt.Sprint(v["image"]), "-quota-"); has {
			v["image"], v["args"] = image, []any{fmt.Sprint("--quota-backend-bytes=", regions.QuantityBytes(quota))}
		}
		for _, inner := range v {
			moveQuotaFromImageTagToFlag(inner)
		}
	}
}

// newQuotaChangeInput changes the quota of a running etcd from 1Gi to quota. An empty size means that the data size is unknown.
func newQuotaChangeInput(t *testing.T, quota, size string, alarm bool) planner.Input {
	t.Helper()
	const now = "v3.6.16-quota-1Gi"
	w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal))
	for _, c := range w.clusters {
		s := c.statefulSets["bank"]
		s.image, s.current, s.history, s.pods[0].image = now, now, []string{now}, now
	}
	w.image = "v3.6.16-quota-" + quota
	in := w.buildInput()
	for _, o := range in.Observed {
		for _, object := range o.Objects {
			moveQuotaFromImageTagToFlag([]any{object.Live, object.After})
		}
		for _, revision := range o.State.StatefulSets[0].Revisions {
			moveQuotaFromImageTagToFlag(revision.Template)
		}
		if id := (regions.ReplicaID{Cluster: o.Cluster, Pool: "bank"}); size != "" {
			in.QuotaUsage = append(in.QuotaUsage, dboutput.QuotaUsage{
				Host: planner.Hostname(in.Topology, id), Size: regions.QuantityBytes(size), Quota: 1 << 30, Alarm: alarm,
			})
		}
	}
	return in
}

func TestDataQuotaChanges(t *testing.T) {
	t.Parallel()
	small := []string{"quota-too-small"}
	for name, tt := range map[string]struct {
		quota, size     string
		alarm, disarms  bool
		restarts, notes int
		refused         []string
	}{
		"raised while full":         {quota: "2Gi", size: "1Gi", alarm: true, disarms: true, restarts: 3},
		"raised in time":            {quota: "2Gi", size: "900Mi", disarms: true, restarts: 3},
		"raised, size not queried":  {quota: "2Gi", disarms: true, restarts: 3},
		"raised too little":         {quota: "1100Mi", size: "1Gi", alarm: true, refused: small},
		"lowered":                   {quota: "500Mi", size: "450Mi", restarts: 3},
		"lowered too far":           {quota: "500Mi", size: "451Mi", refused: small},
		"lowered, size not queried": {quota: "500Mi", restarts: 3, notes: 1},
		"unchanged":                 {quota: "1Gi", size: "1000Mi"},
		"unchanged while full":      {quota: "1Gi", size: "1000Mi", alarm: true, notes: 1},
		"unchanged, space freed":    {quota: "1Gi", size: "100Mi", alarm: true, disarms: true},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planner.Build(newQuotaChangeInput(t, tt.quota, tt.size, tt.alarm))
			if got := refusalCodes(plan); !slices.Equal(got, tt.refused) {
				t.Fatalf("refused with %v", got)
			}
			if tt.refused != nil {
				return
			}
			at := slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookDisarm })
			assert.Equal(t, at >= 0, tt.disarms)
			assert.Equal(t, plan.Summary.Disruptive, tt.restarts)
			notes := slices.DeleteFunc(slices.Clone(plan.Notes), func(n string) bool { return !strings.Contains(n, "quota") })
			assert.Equal(t, len(notes), tt.notes, plan.Notes)
			for i, s := range plan.Steps {
				assert.Equal(t, s.Payload.MayBeFull, i <= at, s.ID)
				assert.Assert(t, at < 0 || i < at || !s.Disruptive(), s.ID)
			}
			assert.Assert(t, at < 0 || plan.Steps[at+1].Traits().IsHealthCheck)
		})
	}
}

func TestDataQuotaChangeIsRecorded(t *testing.T) {
	t.Parallel()
	for quota, want := range map[string]regions.Change{
		"2Gi": {Kind: regions.ChangeQuota, From: "1Gi", To: "2Gi"},
		"1Gi": {Kind: regions.ChangeAlarmDisarmed},
	} {
		in := newQuotaChangeInput(t, quota, "100Mi", true)
		assert.DeepEqual(t, planner.IntendedChanges(in, planner.Build(in)), []regions.Change{want})
	}
}
