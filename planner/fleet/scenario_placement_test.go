package fleet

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

func stepAt(plan *planner.Plan, is func(planner.Step) bool) int {
	return slices.IndexFunc(plan.Steps, is)
}

func places(s planner.Step) bool { return s.Payload.Hook == planner.HookPlacement }

// stalledOnTheWay runs an expansion until it times out because no range moves.
func stalledOnTheWay(f *fleet, w way) {
	f.t.Helper()
	f.must(f.prepare(w.from, "adopted"))
	f.do(func() { f.cockroachDB().stalled = true })
	stopped(f.t.(*testing.T), f.apply(w.to, "stalled"), "1000 ranges")
}

// While ranges still depend on one region, no plan assumes that a region can fail, and no node is decommissioned.
func TestPlacement(t *testing.T) {
	w := wayOf(adoptedNodes(3), 2, 2, 1)
	scenarios(t, map[string]func(*fleet){
		"takes hours": func(f *fleet) {
			f.must(f.prepare(w.from, "adopted"))
			f.do(func() { f.cockroachDB().moving = time.Hour })
			c := f.prepare(w.to, "spread")
			c.fault = func(string, int) fault {
				if f.cockroachDB().placed < time.Hour && f.anyMember(isLeaving)() {
					f.violation("a node is decommissioned before the ranges are rebalanced")
				}
				return fine
			}
			f.must(c)
			f.spreadOut(w.from, w.to)
		},
		"stalled, with no node to decommission": func(f *fleet) {
			w := wayOf(adoptedNodes(3), 3, 3, 3)
			stalledOnTheWay(f, w)
			f.do(func() { f.cockroachDB().stalled = false })
			c := f.prepare(w.to, "again")
			if stepAt(c.plan, places) < 0 || c.plan.Promise.AtRest.Survives[regions.FailureRegion] {
				f.t.Errorf("the plan assumes %s, and has the steps %v", c.plan.Promise.AtRest, c.plan.Steps)
			}
			f.must(c)
			f.spreadOut(w.from, w.to)
		},
		"an update waits for rebalancing and keeps the survival goal": func(f *fleet) {
			w := wayOf(adoptedNodes(3), 3, 3, 3)
			stalledOnTheWay(f, w)
			w.to.image = imageTwo
			plan := f.prepare(w.to, "update").plan
			if at := stepAt(plan, places); at < 0 || at > stepAt(plan, planner.Step.Disruptive) || len(plan.Refusals) > 0 ||
				len(regions.Placed(plan.Promise.Replication)) != len(plan.Promise.Replication) {
				f.t.Errorf("steps %v, refusals %v, survival goal %+v", plan.Steps, plan.Refusals, plan.Promise)
			}
		},
		"no region is evacuated meanwhile": func(f *fleet) {
			w := wayOf(adoptedNodes(3), 3, 3, 3)
			stalledOnTheWay(f, w)
			in := f.input(w.to, "evacuate")
			unplaced := planner.BuildEvacuate(in, planner.Evacuation{Region: "r-east"})
			in.Placing = &regions.Placing{}
			if placed := planner.BuildEvacuate(in, planner.Evacuation{Region: "r-east"}); len(unplaced.Refusals) <= len(placed.Refusals) {
				f.t.Errorf("refusals before rebalancing: %v, and after: %v", unplaced.Refusals, placed.Refusals)
			}
		},
		"with three voters, after the decommission": func(f *fleet) {
			to := w.from.spreadTo(1, 1, 1).owning(func(o *own) { o.survive = "failure: region, voters: 3, whileUpdating: none" })
			f.must(f.prepare(w.from, "adopted"))
			c := f.prepare(to, "spread")
			if stepAt(c.plan, places) < stepAt(c.plan, func(s planner.Step) bool { return s.Kind == planner.KindRemove }) {
				f.t.Errorf("system ranges have five voters while five nodes exist: %v", c.plan.Steps)
			}
			f.must(c)
			f.spreadOut(w.from, to)
		},
		"the database's report takes precedence": func(f *fleet) {
			f.must(f.prepare(w.from, "adopted"))
			f.must(f.prepare(w.to, "spread"))
			in := f.input(w.to, "look")
			in.Placing = &regions.Placing{Unknown: true}
			if plan := planner.Build(in); stepAt(plan, places) < 0 || plan.Promise.AtRest.Survives[regions.FailureRegion] {
				f.t.Errorf("without a query result: %v, %s", plan.Steps, plan.Promise.AtRest)
			}
			in.Replication = append(in.Replication, regions.Replication{Of: "DATABASE home", Voters: 5, OneRegion: true})
			if plan := planner.Build(in); stepAt(plan, places) >= 0 || !strings.Contains(strings.Join(plan.Notes, " "), "DATABASE home") {
				f.t.Errorf("with pinned data: %v, %v", plan.Steps, plan.Notes)
			}
		},
	})
}

// User-provided certificates must be valid for both the previous and the new names before anything changes.
func TestOwnCertificates(t *testing.T) {
	simulate(t, defaults(), func(f *fleet) {
		w := wayOf(adoptedNodes(3), 2, 2, 1)
		f.must(f.prepare(w.from, "adopted"))
		in := f.input(w.to, "look")
		in.Topology.Spec.TLS.Mode = regions.TLSSecret
		ca, other := certain(certificates.NewCA("one", in.Now, rand.Reader)), certain(certificates.NewCA("other", in.Now, rand.Reader))
		issue := func(by *certificates.CA, names ...string) string {
			return string(certain(by.Issue(certificates.Wanted{User: "node", Server: true, Names: names}, in.Now, rand.Reader)).Certificate)
		}
		const local, clients, seeds, zone = "*.peers.bank.svc.cluster.local", "public", "*.bank.example.com", "*.east.bank.example.com"
		old, renewed := issue(ca, local, clients), issue(ca, local, clients, seeds, zone)
		for name, c := range map[string]struct {
			shown, file, lacks string
			reloads            bool
		}{
			"as installed":              {shown: old, file: old, lacks: "bank-0.east.bank.example.com, join-0.bank.example.com"},
			"renewed":                   {shown: old, file: renewed, reloads: true},
			"already loaded":            {shown: renewed, file: renewed},
			"only the file is readable": {file: renewed, reloads: true},
			"not observed":              {},
			"without seeds":             {shown: old, file: issue(ca, local, clients, zone), lacks: "join-4.bank.example.com"},
			"without the old name":      {file: issue(ca, seeds, zone), lacks: "bank-0.peers.bank.svc.cluster.local"},
			"without the client name":   {shown: old, file: issue(ca, local, seeds, zone), lacks: clients},
			"signed by another CA":      {shown: old, file: issue(other, local, clients, seeds, zone), lacks: "no chain to a trusted CA"},
		} {
			in.OwnSecrets.Certificates = map[regions.ReplicaID]planner.OwnCertificate{
				{Cluster: "east", Pool: "bank"}: {Shown: c.shown, File: c.file, Trusted: string(ca.Certificate())},
			}
			plan := planner.Build(in)
			at := slices.IndexFunc(plan.Refusals, func(r planner.Refusal) bool { return r.Code == "certificate-names" })
			if (at >= 0) != (c.lacks != "") || at >= 0 && !strings.Contains(plan.Refusals[at].Message, c.lacks) {
				t.Errorf("%s: refusals %v", name, plan.Refusals)
			}
			if reloads := stepAt(plan, func(s planner.Step) bool { return s.Payload.Hook == planner.HookReload }); at < 0 &&
				(reloads >= 0) != c.reloads {
				t.Errorf("%s: steps %v", name, plan.Steps)
			}
		}
	})
}
