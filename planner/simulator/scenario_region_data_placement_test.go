package simulator

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

func findStepIndex(plan *planner.Plan, matches func(planner.Step) bool) int {
	return slices.IndexFunc(plan.Steps, matches)
}

func isPlacementStep(s planner.Step) bool { return s.Payload.Hook == planner.HookPlacement }

// runStalledRegionExpansion runs an expansion until it times out because no range moves.
func runStalledRegionExpansion(f *testSimulator, w regionExpansion) {
	f.t.Helper()
	f.mustRun(f.prepareApply(w.from, "adopted"))
	f.mutateLocked(func() { f.asCockroachDB().stalled = true })
	assertRunFailedWith(f.t.(*testing.T), f.runApply(w.to, "stalled"), "1000 ranges")
}

// While ranges still depend on one region, no plan assumes that a region can fail, and no node is decommissioned.
func TestRegionExpansionWaitsForRangeRebalancing(t *testing.T) {
	w := newRegionExpansion(adoptedCockroach(3), 2, 2, 1)
	runScenarios(t, map[string]func(*testSimulator){
		"takes hours": func(f *testSimulator) {
			f.mustRun(f.prepareApply(w.from, "adopted"))
			f.mutateLocked(func() { f.asCockroachDB().moveDuration = time.Hour })
			c := f.prepareApply(w.to, "spread")
			c.fault = func(string, int) writeFault {
				if f.currentVoters().DependentOnOneRegion() > 0 && f.anyMemberMatches(isBeingRemoved)() {
					f.reportViolation("a node is decommissioned before the ranges are rebalanced")
				}
				return noFault
			}
			f.mustRun(c)
			f.assertRegionExpansionComplete(w.from, w.to)
		},
		"stalled, with no node to decommission": func(f *testSimulator) {
			w := newRegionExpansion(adoptedCockroach(3), 3, 3, 3)
			runStalledRegionExpansion(f, w)
			f.mutateLocked(func() { f.asCockroachDB().stalled = false })
			c := f.prepareApply(w.to, "again")
			if findStepIndex(c.plan, isPlacementStep) < 0 || c.plan.Goal.SteadyState.Survives[regions.FailureRegion] {
				f.t.Errorf("the plan assumes %s, and has the steps %v", c.plan.Goal.SteadyState, c.plan.Steps)
			}
			f.mustRun(c)
			f.assertRegionExpansionComplete(w.from, w.to)
		},
		"an update waits for rebalancing and keeps the survival goal": func(f *testSimulator) {
			w := newRegionExpansion(adoptedCockroach(3), 3, 3, 3)
			runStalledRegionExpansion(f, w)
			w.to.image = imageV2
			plan := f.prepareApply(w.to, "update").plan
			if at := findStepIndex(plan, isPlacementStep); at < 0 || at > findStepIndex(plan, planner.Step.Disruptive) ||
				len(plan.Refusals) > 0 ||
				len(regions.RulesAfterRebalancing(plan.Goal.Replication)) != len(plan.Goal.Replication) {
				f.t.Errorf("steps %v, refusals %v, survival goal %+v", plan.Steps, plan.Refusals, plan.Goal)
			}
		},
		"no region is evacuated meanwhile": func(f *testSimulator) {
			w := newRegionExpansion(adoptedCockroach(3), 3, 3, 3)
			runStalledRegionExpansion(f, w)
			in := f.observeInput(w.to, "evacuate")
			unplaced := planner.BuildEvacuate(in, planner.Evacuation{Region: "r-east"})
			in.Placement = &regions.RangePlacement{}
			if placed := planner.BuildEvacuate(in, planner.Evacuation{Region: "r-east"}); len(unplaced.Refusals) <= len(placed.Refusals) {
				f.t.Errorf("refusals before rebalancing: %v, and after: %v", unplaced.Refusals, placed.Refusals)
			}
		},
		"with three voters, after the decommission": func(f *testSimulator) {
			to := w.from.expandedToRegions(1, 1, 1).withAdoptedEdit(func(o *adoptedDatabase) {
				o.survive = "failure: region, voters: 3, " +
					"whileUpdating: none"
			})
			f.mustRun(f.prepareApply(w.from, "adopted"))
			c := f.prepareApply(to, "spread")
			if findStepIndex(c.plan, isPlacementStep) < findStepIndex(c.plan,
				func(s planner.Step) bool { return s.Kind == planner.KindDecommission }) {
				f.t.Errorf("system ranges have five voters while five nodes exist: %v", c.plan.Steps)
			}
			f.mustRun(c)
			f.assertRegionExpansionComplete(w.from, to)
		},
		"the database's report takes precedence": func(f *testSimulator) {
			f.mustRun(f.prepareApply(w.from, "adopted"))
			f.mustRun(f.prepareApply(w.to, "spread"))
			in := f.observeInput(w.to, "look")
			in.Placement = &regions.RangePlacement{Unknown: true}
			if plan := planner.Build(in); findStepIndex(plan, isPlacementStep) < 0 ||
				plan.Goal.SteadyState.Survives[regions.FailureRegion] {
				f.t.Errorf("without a query result: %v, %s", plan.Steps, plan.Goal.SteadyState)
			}
			in.Replication = append(in.Replication, regions.ReplicationRule{Of: "DATABASE home", Voters: 5, OneRegion: true})
			if plan := planner.Build(in); findStepIndex(plan, isPlacementStep) >= 0 || !strings.Contains(strings.Join(plan.Notes, " "),
				"DATABASE home") {
				f.t.Errorf("with pinned data: %v, %v", plan.Steps, plan.Notes)
			}
		},
	})
}

// User-provided certificates must be valid for both the previous and the new names before anything changes.
func TestRegionExpansionValidatesUserCertificates(t *testing.T) {
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := newRegionExpansion(adoptedCockroach(3), 2, 2, 1)
		f.mustRun(f.prepareApply(w.from, "adopted"))
		in := f.observeInput(w.to, "look")
		in.Topology.Spec.TLS.Mode = regions.TLSSecret
		ca, other := mustValue(certificates.NewCA("one", in.Now, rand.Reader)), mustValue(certificates.NewCA("other", in.Now, rand.Reader))
		issue := func(by *certificates.CA, names ...string) string {
			return string(mustValue(by.Issue(certificates.Requirement{User: "node", Server: true, Names: names}, in.Now,
				rand.Reader)).Certificate)
		}
		const local, clients, seeds, zone = "*.peers.bank.svc.cluster.local", "public", "*.bank.example.com", "*.east.bank.example.com"
		old, renewed := issue(ca, local, clients), issue(ca, local, clients, seeds, zone)
		for name, c := range map[string]struct {
			presented, file, missing string
			reloads                  bool
		}{
			"as installed":              {presented: old, file: old, missing: "bank-0.east.bank.example.com, join-0.bank.example.com"},
			"renewed":                   {presented: old, file: renewed, reloads: true},
			"already loaded":            {presented: renewed, file: renewed},
			"only the file is readable": {file: renewed, reloads: true},
			"not observed":              {},
			"without seeds":             {presented: old, file: issue(ca, local, clients, zone), missing: "join-4.bank.example.com"},
			"without the old name":      {file: issue(ca, seeds, zone), missing: "bank-0.peers.bank.svc.cluster.local"},
			"without the client name":   {presented: old, file: issue(ca, local, seeds, zone), missing: clients},
			"signed by another CA": {
				presented: old, file: issue(other, local, clients, seeds, zone),
				missing: "no chain to a trusted CA",
			},
		} {
			in.UserSecrets.Certificates = map[regions.ReplicaID]planner.UserCertificate{
				{Cluster: "east", Pool: "bank"}: {Served: c.presented, File: c.file, Trusted: string(ca.Certificate())},
			}
			plan := planner.Build(in)
			at := slices.IndexFunc(plan.Refusals, func(r planner.Refusal) bool { return r.Code == "certificate-names" })
			if (at >= 0) != (c.missing != "") || at >= 0 && !strings.Contains(plan.Refusals[at].Message, c.missing) {
				t.Errorf("%s: refusals %v", name, plan.Refusals)
			}
			if reloads := findStepIndex(plan, func(s planner.Step) bool { return s.Payload.Hook == planner.HookReload }); at < 0 &&
				(reloads >= 0) != c.reloads {
				t.Errorf("%s: steps %v", name, plan.Steps)
			}
		}
	})
}
