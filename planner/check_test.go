package planner_test

import (
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func checkPlan(f fataler, p *planner.Plan) {
	f.Helper()
	checkEncoding(f, p)
	reach := reachable(p)
	checkLine(f, p, reach)
	checkPartitions(f, p)
	checkObjects(f, p)
	if len(p.Steps) == 0 && p.Steps == nil {
		f.Fatalf("an empty step list is encoded as null")
	}
}

func checkEncoding(f fataler, p *planner.Plan) {
	f.Helper()
	data := encoded(f, p)
	decoded, err := planner.Decode([]byte(data))
	if err != nil {
		f.Fatalf("decode: %v\n%s", err, data)
	}
	if again := encoded(f, decoded); again != data {
		f.Fatalf("decoding changed the plan:\n%s\nwas\n%s", again, data)
	}
}

func encoded(f fataler, p *planner.Plan) string {
	f.Helper()
	data, err := planner.Encode(p)
	if err != nil {
		f.Fatalf("encode: %v", err)
	}
	return string(data)
}

// reachable maps each step ID to the steps that it depends on, directly or indirectly.
func reachable(p *planner.Plan) map[string]map[string]bool {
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

// checkLine checks that disruptive steps never overlap, and that steps on replicas come after all steps that write objects.
func checkLine(f fataler, p *planner.Plan, reach map[string]map[string]bool) {
	f.Helper()
	last := ""
	for _, s := range p.Steps {
		if s.Kind == planner.KindNamespace || s.Kind == planner.KindApply || isHold(s) {
			continue
		}
		for _, before := range p.Steps {
			writes := before.Kind == planner.KindNamespace || before.Kind == planner.KindApply || isHold(before)
			if s.Kind == planner.KindCredentials && startsNameServer(before) {
				continue // the credentials must exist before the Deployment
			}
			if writes && !reach[s.ID][before.ID] {
				f.Fatalf("step %s may run before %s", s.ID, before.ID)
			}
		}
		if !s.Disruptive() && s.Kind != planner.KindInit {
			continue
		}
		if last != "" && !reach[s.ID][last] {
			f.Fatalf("steps %s and %s may run concurrently", last, s.ID)
		}
		last = s.ID
	}
}

func startsNameServer(s planner.Step) bool { return s.ID == s.Cluster+"/apply/authority" }

func isHold(s planner.Step) bool { return s.ID == s.Cluster+"/hold/"+s.Payload.Pool }

func checkPartitions(f fataler, p *planner.Plan) {
	f.Helper()
	lowered := map[regions.ReplicaID]string{}
	for _, s := range p.Steps {
		if s.Payload.Partition == nil {
			continue
		}
		pool := regions.ReplicaID{Cluster: s.Cluster, Pool: s.Payload.Pool}
		if s.Payload.Condition == planner.ConditionSettled {
			delete(lowered, pool)
		} else if !isHold(s) {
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

func checkObjects(f fataler, p *planner.Plan) {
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
