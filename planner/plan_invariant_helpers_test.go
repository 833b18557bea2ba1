package planner_test

import (
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func assertPlanInvariants(f testingT, p *planner.Plan) {
	f.Helper()
	assertEncodingRoundTrips(f, p)
	deps := transitiveDependencies(p)
	assertStepOrdering(f, p, deps)
	assertPartitionsRepinned(f, p)
	assertChangedObjectsHaveSteps(f, p)
	if len(p.Steps) == 0 && p.Steps == nil {
		f.Fatalf("an empty step list is encoded as null")
	}
}

func assertEncodingRoundTrips(f testingT, p *planner.Plan) {
	f.Helper()
	data := mustEncodePlan(f, p)
	decoded, err := planner.Decode([]byte(data))
	if err != nil {
		f.Fatalf("decode: %v\n%s", err, data)
	}
	if again := mustEncodePlan(f, decoded); again != data {
		f.Fatalf("decoding changed the plan:\n%s\nwas\n%s", again, data)
	}
}

func mustEncodePlan(f testingT, p *planner.Plan) string {
	f.Helper()
	data, err := planner.Encode(p)
	if err != nil {
		f.Fatalf("encode: %v", err)
	}
	return string(data)
}

// transitiveDependencies maps each step ID to the steps that it depends on, directly or indirectly.
func transitiveDependencies(p *planner.Plan) map[string]map[string]bool {
	out := map[string]map[string]bool{}
	for _, s := range p.Steps {
		out[s.ID] = map[string]bool{}
		for _, need := range s.Needs {
			out[s.ID][need] = true
			for id := range out[need] {
				out[s.ID][id] = true
			}
		}
	}
	return out
}

// assertStepOrdering checks that disruptive steps never overlap, and that steps on replicas come after all steps that write objects.
func assertStepOrdering(f testingT, p *planner.Plan, deps map[string]map[string]bool) {
	f.Helper()
	last := ""
	for _, s := range p.Steps {
		if s.Kind == planner.KindNamespace || s.Kind == planner.KindApply || isPinPartitionStep(s) {
			continue
		}
		for _, before := range p.Steps {
			writes := before.Kind == planner.KindNamespace || before.Kind == planner.KindApply || isPinPartitionStep(before)
			if s.Kind == planner.KindCredentials && isDNSServerStartStep(before) {
				continue // the credentials must exist before the Deployment
			}
			if writes && !deps[s.ID][before.ID] {
				f.Fatalf("step %s may run before %s", s.ID, before.ID)
			}
		}
		if !s.Disruptive() && s.Kind != planner.KindInit {
			continue
		}
		if last != "" && !deps[s.ID][last] {
			f.Fatalf("steps %s and %s may run concurrently", last, s.ID)
		}
		last = s.ID
	}
}

func isDNSServerStartStep(s planner.Step) bool { return s.ID == s.Cluster+"/apply/authority" }

func isPinPartitionStep(s planner.Step) bool { return s.ID == s.Cluster+"/hold/"+s.Payload.Pool }

func assertPartitionsRepinned(f testingT, p *planner.Plan) {
	f.Helper()
	lowered := map[regions.ReplicaID]string{}
	for _, s := range p.Steps {
		if s.Payload.Partition == nil {
			continue
		}
		pool := regions.ReplicaID{Cluster: s.Cluster, Pool: s.Payload.Pool}
		if s.Payload.Condition == planner.ConditionRolledOut {
			delete(lowered, pool)
		} else if !isPinPartitionStep(s) {
			lowered[pool] = s.ID
		}
	}
	for _, h := range p.Held { // a deferred update leaves the partition low
		maps.DeleteFunc(lowered, func(pool regions.ReplicaID, _ string) bool { return pool.Cluster == h.Cluster })
	}
	if len(lowered) > 0 {
		f.Fatalf("partitions are not raised again after %v", lowered)
	}
}

func assertChangedObjectsHaveSteps(f testingT, p *planner.Plan) {
	f.Helper()
	for _, c := range p.Objects {
		written := slices.ContainsFunc(p.Steps, func(s planner.Step) bool {
			return s.Cluster == c.Cluster && slices.Contains(s.Payload.Objects, c.Object)
		})
		if !written {
			f.Fatalf("no step writes %s in %s", c.Object, c.Cluster)
		}
	}
}
