package fleet

import (
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// advertise prepares an apply of user-provided manifests whose replicas advertise names in the given domain of their cluster.
func (f *fleet) advertise(w wanted, id string, end func(cluster string) string) *command {
	f.t.Helper()
	w.edit = func(t *regions.Topology) { t.Spec.Base = "./base" }
	topology := w.topology(f.t)
	in := planner.Input{Topology: topology, Profile: w.loadProfile(f.t), Desired: desired(topology, f.opts)}
	for cluster, objects := range in.Desired {
		for _, o := range objects {
			if o["kind"] == "StatefulSet" {
				containers := templateOf(o)["spec"].(map[string]any)["containers"].([]any)
				containers[0].(map[string]any)["command"] = []any{
					"sh", "-c", "exec cockroach start --advertise-host=$(hostname)." + end(cluster),
				}
			}
		}
	}
	in = f.Observe(in)
	return f.command(in, planner.Build(in), id)
}

// The replicas are renamed one at a time, so the database temporarily reports a mix of previous and new names.
func TestNamesChangeInAnUpdate(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		for i, zone := range []string{".nodes.example.com", ".bank.example.com"} {
			c := f.advertise(want(imageOne), "run"+zone, func(cluster string) string { return cluster + zone })
			if err := c.execute(); err != nil {
				t.Fatalf("%s: %s\n%s", zone, account(err), f.tail())
			}
			if updated := len(f.tookDown()); updated != 9*i {
				t.Errorf("%s: %d replicas were updated, want %d", zone, updated, 9*i)
			}
		}
	})
}
