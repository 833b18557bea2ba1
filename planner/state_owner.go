package planner

import "quorate.dev/quorate/planner/safety/evidence"

type ownerRequest struct{}

func (ownerRequest) build(in Input) *Plan                { return BuildOwnerChange(in) }
func (ownerRequest) evidence(*planState) []evidence.Kind { return nil }

// BuildOwnerChange builds the plan that only records the run's owner ID in the existing state ConfigMaps. The engine checks the previous
// owner under the lock.
func BuildOwnerChange(in Input) *Plan {
	return runPlanningPasses(newPlanState(in), ownerRequest{}, []planningPass{func(ps *planState, b *planBuilder) {
		b.addStep(Step{
			ID: "owner", Kind: KindHook, Summary: "Record the owner ID of the Terraform state",
			Why: "other Terraform states can then neither change nor destroy the deployment", Payload: Payload{Hook: HookOwner},
		})
		if !ps.hasUnavailableCluster() {
			b.ensureLockNamespaces(ps) // the topology may have a new cluster
		}
	}})
}
