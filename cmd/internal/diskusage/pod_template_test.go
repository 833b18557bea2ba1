package diskusage

import (
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// reportWithContainer is the report for members with 3 GiB of data that run this container and, like etcd 3.5, report no quota.
func reportWithContainer(t *testing.T, container string) *Report {
	t.Helper()
	var template map[string]any
	assert.NilError(t, yaml.Unmarshal([]byte("spec: {containers: [{name: etcd, "+container+"}]}"), &template))
	topology, hooks, observations := newThreeClusterFixture(t, "etcd")
	for i := range observations {
		state := &observations[i].State
		state.Pods[0].Revision = "r1"
		state.StatefulSets = []regions.StatefulSetState{{
			Name: "store", Replicas: 1, UpdateRevision: "r1", Revisions: []regions.Revision{{Name: "r1", Template: template}},
		}}
		observations[i].Members = []dboutput.QuotaUsage{{Host: "store-0." + state.Cluster + ".store.internal", Size: 3 << 30, Alarm: true}}
	}
	return BuildReport(topology, hooks, observations, nil)
}

func TestQuotaFromPodTemplate(t *testing.T) {
	t.Parallel()
	const variable = `env: [{name: ETCD_QUOTA_BACKEND_BYTES, value: "4294967296"}]`
	for container, want := range map[string]int64{ // 0: unknown
		`command: [etcd]`:                                                           2 << 30,
		`command: [etcd, --quota-backend-bytes=0]`:                                  2 << 30,
		`command: [etcd, --quota-backend-bytes, "4294967296"]`:                      4 << 30,
		`command: [etcd], ` + variable:                                              4 << 30,
		`command: [/entrypoint.sh], ` + variable:                                    4 << 30,
		`args: [--quota-backend-bytes=4294967296]`:                                  4 << 30,
		`command: [sh, -c, "Q=4294967296; exec etcd --quota-backend-bytes=$Q"]`:     4 << 30,
		`command: [etcd], envFrom: [{configMapRef: {name: settings}}], ` + variable: 4 << 30,
		`command: [etcd], envFrom: [{configMapRef: {name: settings}}]`:              0,
		`command: [etcd, --config-file=/etc/etcd.yaml], ` + variable:                0,
		`command: [etcd], env: [{name: ETCD_QUOTA_BACKEND_BYTES, valueFrom: {}}]`:   0,
	} {
		var got int64
		if quotas := reportWithContainer(t, container).Quotas; len(quotas) > 0 {
			got = quotas[0].Capacity
		}
		assert.Equal(t, got, want, container)
	}
}

func TestLivenessProbeLimitsDefragmentation(t *testing.T) {
	t.Parallel()
	for probe, want := range map[string]int{
		`{httpGet: {path: /livez, port: 2381}, periodSeconds: 10, timeoutSeconds: 15, failureThreshold: 8}`: 120,
		`{exec: {command: [etcdctl, endpoint, health]}}`:                                                    30,

		`{tcpSocket: {port: 2379}}`: 0,
		`null`:                      0,
	} {
		assert.Equal(t, reportWithContainer(t, "command: [etcd], livenessProbe: "+probe).Remediation.LivenessSeconds, want, probe)
	}
}

// spec.dataQuota is rejected in a topology with a base, so it must not be recommended there.
func TestQuotaAdviceWithBase(t *testing.T) {
	t.Parallel()
	topology, _, observations := newThreeClusterFixture(t, "etcd")
	topology.Spec.Base = "./base"
	profile, err := kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	for i := range observations {
		observations[i].Members = []dboutput.QuotaUsage{{
			Host: planner.Hostname(topology, observations[i].State.Pods[0].ID), Size: 100,
			Quota: 100, Alarm: true,
		}}
	}
	field := BuildReport(topology, profile.Hooks, observations, nil).Remediation.Field
	assert.Assert(t, field != "spec.dataQuota" && field == profile.Hooks.Quota.Advice.BaseField, field)
}
