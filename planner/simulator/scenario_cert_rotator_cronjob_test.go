package simulator

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A certificate rotation CronJob blocks a multi-region expansion. After the expansion, it only causes a warning.
func TestCertificateRotatorBlocksRegionExpansion(t *testing.T) {
	type object = map[string]any
	rotator := object{"metadata": object{"name": "self-signer"}, "spec": object{"jobTemplate": object{"spec": object{"template": object{
		"spec": object{"containers": []any{object{
			"args": []any{"rotate", "--node"}, "env": []any{object{"name": "STATEFULSET_NAME", "value": "bank"}},
		}}},
	}}}}}
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := newRegionExpansion(adoptedCockroach(3), 2, 2, 1)
		check := func(name string, secrets planner.UserSecrets, wantRefusal, wantNote bool) {
			in := f.observeInput(w.to, "look")
			in.Topology.Spec.TLS.Mode, in.UserSecrets = regions.TLSSecret, secrets
			plan := planner.Build(in)
			refused := slices.ContainsFunc(plan.Refusals, func(r planner.Refusal) bool {
				return r.Code == "certificate-rotator" && r.Cluster == "east"
			})
			if refused != wantRefusal || strings.Contains(strings.Join(plan.Notes, "\n"), "CronJob") != wantNote {
				f.t.Errorf("%s: refusals %v, notes %q", name, plan.Refusals, plan.Notes)
			}
		}
		active := planner.UserSecrets{CronJobs: map[string][]object{"east": {rotator}}}
		f.mustRun(f.prepareApply(w.from, "adopted"))
		check("no CronJob", planner.UserSecrets{}, false, false)
		check("before spreading", active, true, false)
		check("listing forbidden", planner.UserSecrets{CronJobErrors: map[string]string{"east": "forbidden"}}, false, true)
		f.mustRun(f.prepareApply(w.to, "spread"))
		check("after spreading", active, false, true)
	})
}
