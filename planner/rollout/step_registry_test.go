package rollout

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/regions"
)

// Kinds that no plan uses yet are exempt.
func TestEveryStepKindHasHandler(t *testing.T) {
	t.Parallel()
	unimplemented := []planner.Kind{planner.KindDNS, planner.KindApprove}
	topology := &regions.Topology{ProfileSource: &profiles.Source{}}
	x := &planExecution{RunConfig: RunConfig{Topology: topology, Profile: profiles.Profile{
		Hooks: profiles.Hooks{
			ClusterID: &profiles.Hook{}, Replication: &profiles.Replication{}, MemberIdentity: &profiles.Hook{},
			HealthCheck: &profiles.HealthCheck{}, Quota: &profiles.QuotaHooks{}, Placement: &profiles.RangePlacementQuery{},
			LeadershipTransfer: &profiles.LeadershipTransfer{Transfer: profiles.Hook{Argv: []string{"{target}"}}},
		},
		Members:       profiles.Members{List: &profiles.MemberTable{}, Drain: &profiles.Drain{}},
		Upgrade:       profiles.Upgrade{Finalization: &profiles.Finalization{}, ImageCheck: &profiles.ImageCheck{}},
		Configuration: &profiles.Configuration{Accounts: &profiles.Accounts{}},
		Archive:       &profiles.Archive{Check: &profiles.Hook{}}, Scripts: &profiles.Scripts{},
	}}}
	x.Secrets, x.Images, x.ConfigMaps = struct{ GeneratedSecrets }{}, struct{ ImageRunner }{}, struct{ ConfigMapReader }{}
	topology.Spec.Endpoints, x.Proxies = &regions.Endpoints{}, struct{ ProxyReader }{}
	x.Profile.Import, x.Imports = &profiles.Import{}, struct{ Importer }{}
	x.Webhooks, x.Accounts = struct{ PeerCredentials }{}, struct{ AccountStore }{}
	for _, kind := range planner.AllTraits() {
		if kind.Kind == planner.KindHook && kind.Hook == "" {
			continue // a hook of another quorate version
		}
		step := planner.Step{ID: "it", Kind: kind.Kind, Payload: planner.Payload{
			Hook: kind.Hook, Rebuilt: &planner.RebuiltCluster{}, ScaleIn: &regions.ScaleInUpdate{}, Archive: &archive.Request{},
			Import: &dbimport.Job{},
		}}
		if a, err := x.actionForStep(step); (err != nil) != slices.Contains(unimplemented, kind.Kind) {
			t.Errorf("%s %s is run by %T: %v", kind.Kind, kind.Hook, a, err)
		}
	}
	for _, unknown := range []planner.Step{
		{ID: "it", Kind: "later"}, {ID: "it", Kind: planner.KindHook, Payload: planner.Payload{Hook: "later"}},
	} {
		if a, err := x.actionForStep(unknown); err == nil {
			t.Errorf("%+v is run by %T", unknown, a)
		}
	}
}
