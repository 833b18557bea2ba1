package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// SummaryLine summarises the plan in one line.
func (p *Plan) SummaryLine() string {
	text := "Objects: " + p.objectCounts() + "."
	if p.Discards {
		return text
	}
	text += " Replicas: "
	switch n := p.Summary.Added; n {
	case 0:
	case 1:
		text += "1 to start, "
	default:
		text += fmt.Sprintf("%d to start, ", n)
	}
	switch n := p.Summary.Removed; n {
	case 0:
	case 1:
		text += "1 to remove permanently, "
	default:
		text += fmt.Sprintf("%d to remove permanently, ", n)
	}
	return text + p.describeRestarts() + "." + p.describeLoadBalancers() + p.describeDNSTokens()
}

// objectCounts counts the changes to objects. A StatefulSet that is recreated does not also count as updated.
func (p *Plan) objectCounts() string {
	updated, adopted, recreated, expanded := p.Summary.Update, 0, 0, 0
	for _, s := range p.Steps {
		switch t := s.Traits(); {
		case t.Resizes && !t.Orphans:
			expanded++
		case t.Orphans && !s.ChangesReplicas():
			recreated++
			if slices.ContainsFunc(p.Objects, func(c ObjectChange) bool {
				return c.Action == ActionUpdate && c.Cluster == s.Cluster && c.Object.IsBuiltinKind("StatefulSet") &&
					c.Object.Name == s.Payload.Pool
			}) {
				updated--
			}
		}
	}
	for _, c := range p.Objects {
		if c.Action == ActionTakeOver {
			adopted++
		}
	}
	text := fmt.Sprintf("%d to create, %d to update, %d to delete", p.Summary.Create, updated, p.Summary.Delete)
	if adopted > 0 {
		text += ", " + texts.Count(adopted, "object") + " to adopt"
	}
	if recreated > 0 {
		text += ", " + texts.Count(recreated, "StatefulSet") + " to recreate"
	}
	if expanded > 0 {
		text += ", " + texts.Count(expanded, "PVC") + " to expand"
	}
	return text
}

func (p *Plan) describeDNSTokens() string {
	n := 0
	for _, s := range p.Steps {
		if s.Payload.Hook == "" { // in a hook's step, Peers is not about the DNS servers
			n += len(s.Payload.Peers)
		}
	}
	switch n {
	case 0:
		return ""
	case 1:
		return " DNS server tokens: 1 to issue."
	}
	return fmt.Sprintf(" DNS server tokens: %d to issue.", n)
}

func (p *Plan) countReplacedReplicas() int {
	ids := map[regions.ReplicaID]bool{}
	for _, s := range p.Steps {
		if s.Traits().HistoryChange == regions.ChangeReplaced && len(s.Payload.Targets) > 0 {
			ids[s.Payload.Targets[0]] = true
		}
	}
	return len(ids)
}

func (p *Plan) describeRestarts() string {
	switch n := p.countReplacedReplicas(); {
	case n == 1:
		return "1 to replace, no other restarts"
	case n > 1:
		return fmt.Sprintf("%d to replace, one at a time", n)
	}
	if n, verb := p.countStoppedReplicas(); n > 0 {
		return fmt.Sprintf("%d to %s", n, verb)
	}
	n := p.Summary.Disruptive
	for _, s := range p.Steps {
		switch {
		case s.Payload.Fault == FaultIsolate:
			return fmt.Sprintf("%d to isolate (they may restart)", n)
		case s.Payload.Fault.IsNetworkPartition():
			n = 0
		}
	}
	switch n {
	case 0:
		return "0 to restart"
	case 1:
		return "1 to restart"
	default:
		return fmt.Sprintf("%d to restart%s", n, p.describeRestartPace())
	}
}

// countStoppedReplicas also returns the verb for the summary line, such as "terminate".
func (p *Plan) countStoppedReplicas() (n int, verb string) {
	for _, s := range p.Steps {
		if end := s.Traits().StopVerb; end != "" {
			n, verb = n+len(s.Payload.Targets), end
		}
	}
	return n, verb
}

func (p *Plan) describeRestartPace() string {
	together := slices.ContainsFunc(p.Steps, func(s Step) bool { return len(s.Disrupts) > 1 })
	if together {
		return ""
	}
	return ", one at a time"
}
