package planner_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// fullRestartCase is a healthy deployment with a recent backup, and a drill that it allows.
type fullRestartCase struct {
	*testing.T
	in    planner.Input
	drill planner.Drill
}

const dataMount = `"volumeMounts": [{"name": "data", "mountPath": "/data"}]`

func newFullRestartCase(t *testing.T, profile string, extra ...string) *fullRestartCase {
	t.Helper()
	w := installedDeployment(t, mustParseTopology(t, profile, nineReplicaLayout, extra...))
	c := &fullRestartCase{T: t, in: w.buildInput(), drill: planner.Drill{
		Fault: planner.FaultFullRestart, Replicas: replicasInRegion(w.topology, ""), Unavailable: true,
	}}
	c.in.Now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c.in.Backup = planner.Backup{WasQueried: true, Finished: c.in.Now.Add(-23 * time.Hour)}
	for i := range c.in.Observed {
		c.in.Observed[i].Objects = nil // a drill does not compare the overlay
		c.in.Observed[i].State.StatefulSets[0].Volumes = []regions.VolumeTemplate{{Name: "data", Size: "4Gi", Class: "fast"}}
	}
	c.setPodSpec(`"args": ["--data-dir=/data/etcd"], `+dataMount, "")
	return c
}

// setPodSpec gives the running pods an etcd container with the given fields, and volumes.
func (c *fullRestartCase) setPodSpec(container, volumes string) {
	c.setTemplate(decodeObject(c.T, fmt.Sprintf(`{"spec": {"containers": [{"name": "etcd", "command": ["/usr/local/bin/etcd"], %s}],
		"volumes": [%s]}}`, container, volumes)))
}

func (c *fullRestartCase) setTemplate(template map[string]any) {
	for _, o := range c.in.Observed {
		for i := range o.State.StatefulSets[0].Revisions {
			o.State.StatefulSets[0].Revisions[i].Template = template
		}
	}
}

// state returns the last cluster, so that a check of only the first one fails.
func (c *fullRestartCase) state() *regions.ClusterState { return &c.in.Observed[2].State }

func (c *fullRestartCase) assertRefusals(want ...string) {
	c.Helper()
	p := planner.BuildDrill(c.in, c.drill)
	got := slices.Compact(slices.Sorted(slices.Values(refusalCodes(p))))
	assert.Assert(c, slices.Equal(got, want), "refused with %+v, want %v", p.Refusals, want)
	data, err := planner.Encode(p)
	assert.NilError(c, err)
	_, err = planner.Decode(data)
	assert.NilError(c, err)
}

func TestFullRestartRefusals(t *testing.T) {
	t.Parallel()
	certificates := func(generations ...int) func(*fullRestartCase) {
		return func(c *fullRestartCase) {
			c.in.Topology.Spec.TLS.Mode = regions.TLSBuiltin
			for i, generation := range generations {
				c.in.Observed[i].State.Certificates = &regions.CertificatesState{
					Generation: generation, Chains: map[string]string{"a": "b"},
				}
			}
		}
	}
	memberList := func(last regions.MemberList) func(*fullRestartCase) {
		return func(c *fullRestartCase) {
			c.in.Topology.Spec.Membership = regions.MembershipDynamic
			for i, list := range []regions.MemberList{regions.ClosedMemberList(), regions.ClosedMemberList(), last} {
				list.ResourceVersion = "1"
				c.in.Observed[i].State.MemberList = &list
			}
		}
	}
	for name, test := range map[string]struct {
		edit func(*fullRestartCase)
		want string
	}{
		"healthy":             {func(*fullRestartCase) {}, ""},
		"outage not accepted": {func(c *fullRestartCase) { c.drill.Unavailable = false }, "drill-outage"},
		"no test writes":      {func(c *fullRestartCase) { c.in.Profile.Hooks.WriteAudit = nil }, "full-restart-unsupported"},
		"no database ID":      {func(c *fullRestartCase) { c.in.Profile.Hooks.ClusterID = nil }, "full-restart-unsupported"},

		"old backup":         {func(c *fullRestartCase) { c.in.Backup.Finished = c.in.Now.Add(-25 * time.Hour) }, "no-backup"},
		"backup not queried": {func(c *fullRestartCase) { c.in.Backup = planner.Backup{} }, "no-backup"},
		"backup waived":      {func(c *fullRestartCase) { c.in.Backup, c.drill.SkipBackupCheck = planner.Backup{}, true }, ""},
		"requireBackup cannot be waived": {func(c *fullRestartCase) {
			c.in.Topology.Spec.Rollout.RequireBackup, c.drill.SkipBackupCheck = "1h", true
		}, "no-backup"},
		"requireBackup replaces the default age": {func(c *fullRestartCase) {
			c.in.Topology.Spec.Rollout.RequireBackup, c.in.Backup.Finished = "48h", c.in.Now.Add(-25*time.Hour)
		}, ""},

		"terminating PVC": {func(c *fullRestartCase) { c.state().PVCs[2].Terminating = true }, "disk-goes"},
		"lost PV":         {func(c *fullRestartCase) { c.state().PVCs[2].Phase = "Lost" }, "disk-goes"},
		"unbound PVC":     {func(c *fullRestartCase) { c.state().PVCs[2].Phase = "Pending" }, "data-volume-unknown"},
		"missing PVC":     {func(c *fullRestartCase) { c.state().PVCs = c.state().PVCs[1:] }, "data-volume-unknown"},

		"unreachable cluster": {func(c *fullRestartCase) { c.in.Observed[2].Unreachable = "connection refused" }, "silent-cluster"},
		"replica down":        {func(c *fullRestartCase) { c.state().Pods[1].Ready = false }, "replicas-down"},
		"outdated pod":        {func(c *fullRestartCase) { c.state().Pods[1].Revision = "old" }, "update-pending"},
		"template changes on restart": {
			func(c *fullRestartCase) { c.state().StatefulSets[0].CurrentRevision = "old" }, "update-pending",
		},
		"replica not in the topology": {func(c *fullRestartCase) { c.drill.Replicas = c.drill.Replicas[1:] }, "replicas-differ"},

		"restart": {func(c *fullRestartCase) { c.state().Stored.Restart = &regions.RestartRecord{} }, "restart-unfinished"},
		"restore": {func(c *fullRestartCase) {
			c.state().Stored.Restore = &regions.RestoreRecord{Phase: regions.RestoreStarting}
		}, "restore-unfinished"},
		"finished restore": {func(c *fullRestartCase) {
			c.state().Stored.Restore = &regions.RestoreRecord{Phase: regions.RestoreDone}
		}, ""},
		"membership change": {func(c *fullRestartCase) {
			c.state().Stored.MembershipChanges = []regions.MembershipChange{{Kind: regions.MemberJoining, Replica: c.state().Pods[2].ID}}
		}, "members-moving"},
		"pending health check": {func(c *fullRestartCase) { c.state().Stored.Database.Unverified = "run" }, "health-check-pending"},
		"expanding PVC": {
			func(c *fullRestartCase) { c.state().PVCs[2].Size, c.state().PVCs[2].Capacity = "8Gi", "4Gi" }, "expansion-unfinished",
		},
		"StatefulSet not recreated after an expansion": {func(c *fullRestartCase) {
			c.state().PVCs[2].Size, c.state().PVCs[2].Capacity = "8Gi", "8Gi"
			for _, object := range c.in.Desired[c.state().Cluster] {
				if planner.RefOf(object).Kind == "StatefulSet" {
					object["spec"].(map[string]any)["volumeClaimTemplates"] = []any{decodeObject(c.T,
						`{"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": "8Gi"}}}}`)}
				}
			}
		}, "expansion-unfinished"},
		"finished CA rotation":    {certificates(3, 3, 3), ""},
		"CA rotation":             {certificates(1, 1, 1), "rotation-unfinished"},
		"interrupted CA rotation": {certificates(3, 3, 2), "rotation-unfinished"},
		"unverified certificates": {func(c *fullRestartCase) { c.state().Stored.Trust.Unproven = "run" }, "rotation-unfinished"},
		"closed member list":      {memberList(regions.ClosedMemberList()), ""},
		"open member list":        {memberList(regions.MemberList{State: "existing", List: "a=http://a:2380"}), "member-list-open"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newFullRestartCase(t, "etcd")
			if test.edit(c); test.want == "" {
				c.assertRefusals()
			} else {
				c.assertRefusals(test.want)
			}
		})
	}
}

// The refusal names the backup command if the profile has one.
func TestFullRestartSuggestsBackupCommand(t *testing.T) {
	t.Parallel()
	c := newFullRestartCase(t, "etcd")
	c.in.Backup.Finished = time.Time{}
	hint := planner.BuildDrill(c.in, c.drill).Refusals[0].Hint
	assert.Assert(t, strings.Contains(hint, "quorate backup create") && strings.Contains(hint, "--skip-backup-check"), hint)
}

// The running pod template decides, and a data directory that cannot be determined is a refusal.
func TestFullRestartRequiresDataOnPVCs(t *testing.T) {
	t.Parallel()
	const fromSettings = `"envFrom": [{"configMapRef": {"name": "settings"}}], `
	for name, test := range map[string]struct{ container, volumes string }{
		"no mount": {`"args": ["--data-dir=/data"]`, ""},
		"emptyDir": {
			`"args": ["--data-dir=/data"], "volumeMounts": [{"name": "tmp", "mountPath": "/data"}]`, `{"name": "tmp", "emptyDir": {}}`,
		},
		"shared PVC": {
			`"args": ["--data-dir=/data"], "volumeMounts": [{"name": "one", "mountPath": "/data"}]`,
			`{"name": "one", "persistentVolumeClaim": {"claimName": "shared"}}`,
		},
		"WAL outside the PVC":  {`"args": ["--data-dir=/data", "--wal-dir=/wal"], ` + dataMount, ""},
		"unresolved variable":  {`"args": ["--data-dir=$(DIR)"], ` + dataMount, ""},
		"unreadable ConfigMap": {`"args": ["--data-dir=/data"], ` + fromSettings + dataMount, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newFullRestartCase(t, "etcd")
			c.setPodSpec(test.container, test.volumes)
			c.assertRefusals("data-volume-unknown")
		})
	}
	newFullRestartCase(t, "generic").assertRefusals("data-volume-unknown", "full-restart-unsupported")

	c := newFullRestartCase(t, "etcd")
	c.setPodSpec(fromSettings+dataMount, "")
	c.in.ConfigMaps = map[string][]map[string]any{}
	for cluster, names := range planner.RunningConfigMaps(c.in) {
		c.in.ConfigMaps[cluster] = append(c.in.ConfigMaps[cluster], decodeObject(t,
			`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "`+names[0]+`"}, "data": {"ETCD_DATA_DIR": "/data"}}`))
	}
	c.assertRefusals()
}

// The manifests of the built-in profiles pass the data directory check.
func TestFullRestartAcceptsBuiltinManifests(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"etcd", "cockroachdb"} {
		c := newFullRestartCase(t, name)
		secure := *c.in.Topology
		secure.Spec.TLS.Mode = regions.TLSBuiltin
		rendered, err := kustomize.Render(&secure, c.in.Profile, nil)
		assert.NilError(t, err)
		text, err := build.Build(rendered.Files, rendered.Overlays[0].Dir)
		assert.NilError(t, err)
		objects, err := build.Objects(text)
		assert.NilError(t, err)
		sts := objects[slices.IndexFunc(objects, func(o map[string]any) bool { return planner.RefOf(o).Kind == "StatefulSet" })]
		template, err := json.Marshal(sts["spec"].(map[string]any)["template"])
		assert.NilError(t, err)
		c.setTemplate(decodeObject(t, string(template)))
		volumes := regions.VolumeTemplatesOf(sts)
		for _, o := range c.in.Observed {
			o.State.StatefulSets[0].Volumes = volumes
			for i := range o.State.PVCs {
				o.State.PVCs[i].Name = fmt.Sprintf("%s-bank-%d", volumes[0].Name, i)
			}
		}
		c.assertRefusals()
	}
}

// The recovery deadline is rollout.timeout, unless the recovery time objective is longer.
func TestFullRestartDeadline(t *testing.T) {
	t.Parallel()
	c := newFullRestartCase(t, "etcd", "rollout: {timeout: 5m}")
	for objective, want := range map[time.Duration]string{time.Minute: "5m0s", time.Hour: "1h0m0s"} {
		c.drill.RecoveryTime = objective
		steps := planner.BuildDrill(c.in, c.drill).Steps
		heal := slices.IndexFunc(steps, func(s planner.Step) bool { return s.Kind == planner.KindHeal })
		assert.Equal(t, steps[heal].Payload.Within, want)
	}
}

func decodeObject(t *testing.T, text string) (object map[string]any) {
	t.Helper()
	assert.NilError(t, json.Unmarshal([]byte(text), &object))
	return object
}
