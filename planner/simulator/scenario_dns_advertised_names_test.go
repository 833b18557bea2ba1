package simulator

import (
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// prepareApplyWithAdvertisedDomain prepares an apply of user-provided manifests whose replicas advertise names in the given domain of
// their cluster.
func (f *testSimulator) prepareApplyWithAdvertisedDomain(w testTopology, id string, domain func(cluster string) string) *preparedRun {
	f.t.Helper()
	w.edit = func(t *regions.Topology) { t.Spec.Base = "./base" }
	topology := w.buildTopology(f.t)
	in := planner.Input{Topology: topology, Profile: w.loadProfile(f.t), Desired: desiredObjects(topology, f.opts)}
	for cluster, objects := range in.Desired {
		for _, o := range objects {
			if o["kind"] == "StatefulSet" {
				containers := podTemplateOf(o)["spec"].(map[string]any)["containers"].([]any)
				containers[0].(map[string]any)["command"] = []any{
					"sh", "-c", "exec cockroach start --advertise-host=$(hostname)." + domain(cluster),
				}
			}
		}
	}
	in = f.Observe(in)
	return f.preparePlan(in, planner.Build(in), id)
}

// The replicas are renamed one at a time, so the database temporarily reports a mix of previous and new names.
func TestUpdateChangesAdvertisedNames(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		for i, zone := range []string{".nodes.example.com", ".bank.example.com"} {
			c := f.prepareApplyWithAdvertisedDomain(cockroachTopology(imageV1), "run"+zone,
				func(cluster string) string { return cluster + zone })
			if err := c.executePlan(); err != nil {
				t.Fatalf("%s: %s\n%s", zone, describeRunError(err), f.logTail())
			}
			if updated := len(f.disruptedReplicas()); updated != 9*i {
				t.Errorf("%s: %d replicas were updated, want %d", zone, updated, 9*i)
			}
		}
	})
}
