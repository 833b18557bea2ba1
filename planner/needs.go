package planner

import "slices"

// need returns the name of a required field that the payload lacks, or "".
type need func(Payload) string

func needsPool(p Payload) string      { return named("pool", p.Pool == "") }
func needsPartition(p Payload) string { return named("partition", p.Partition == nil) }
func needsReplicas(p Payload) string  { return named("replicas", p.Replicas == nil) }
func needsTarget(p Payload) string    { return named("target", len(p.Targets) != 1) }
func needsTargets(p Payload) string   { return named("target", len(p.Targets) == 0) }
func needsDuration(p Payload) string  { return named("duration", p.Duration == "") }
func needsObjects(p Payload) string   { return named("object", len(p.Objects) == 0) }
func needsDiscards(p Payload) string  { return named("disk", len(p.Discards) == 0) }
func needsLeavers(p Payload) string   { return named("cluster", len(p.Leavers) == 0) }
func needsClaim(p Payload) string     { return named("claim", p.Claim == "" || p.Size == "") }
func needsHook(p Payload) string      { return named("hook", p.Hook == "") }
func needsFault(p Payload) string     { return named("fault", !slices.Contains(Faults(), p.Fault)) }

func named(name string, lacking bool) string {
	if lacking {
		return name
	}
	return ""
}

func (s Step) lacks() string {
	for _, need := range s.Traits().needs {
		if name := need(s.Payload); name != "" {
			return name
		}
	}
	return ""
}

func joinNeeds() []need { return []need{needsPool, needsReplicas, needsTarget} }

func (p Payload) replaces() bool { return p.Replaces }
