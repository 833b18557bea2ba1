package simulator

import (
	"context"
	"fmt"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// unprivilegedObjectsPort rejects a RoleBinding that is sent before its Role exists, as the API server does without the bind verb.
type unprivilegedObjectsPort struct {
	rollout.ObjectWriter
	sim      *testSimulator
	bindings *int
}

func (p unprivilegedObjectsPort) Apply(ctx context.Context, cluster string, object map[string]any, t rollout.FieldTakeover) error {
	if roleRef, isBinding := object["roleRef"].(map[string]any); isBinding {
		*p.bindings++
		role := planner.RefOf(object)
		role.Kind, role.Name = "Role", roleRef["name"].(string)
		if p.sim.clusters[cluster].objects[role] == nil {
			return fmt.Errorf("%s not found", role)
		}
	}
	return p.ObjectWriter.Apply(ctx, cluster, object, t)
}

func TestRolesAreAppliedBeforeTheirBindings(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		in := f.observeInput(cockroachTopology(imageV1), "install")
		for i, o := range in.Observed {
			for _, object := range regions.CredentialStatusRBAC("bank", "bank") {
				in.Desired[o.Cluster] = append(in.Desired[o.Cluster], object)
				in.Observed[i].Objects = append(in.Observed[i].Objects, f.clusters[o.Cluster].dryRunApply(object))
			}
		}
		c := f.preparePlan(in, planner.Build(in), "install")
		defer c.cancel()
		ports, bindings := c.enginePorts(), 0
		ports.Objects = unprivilegedObjectsPort{ports.Objects, f, &bindings}
		assert.NilError(f.t, rollout.Run(c.ctx, ports, c.work, c.plan))
		assert.Assert(f.t, bindings > 0)
	})
}
