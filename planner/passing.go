package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// passes reports whether the API server rejected an object for a temporary reason that does not depend on its content (apiserver,
// pkg/admission and pkg/registry/generic/registry/store.go).
func passes(rejected string) bool {
	return slices.ContainsFunc([]string{
		"because it is being terminated",  // the namespace
		"object is being deleted: ",       // an object of the same name
		"status unknown for quota: ",      // quota usage is not computed yet
		"not yet ready to handle request", // the server has just started
	}, func(sentence string) bool { return strings.Contains(rejected, sentence) })
}

func notYet(s *site, o regions.ObjectState) Refusal {
	return Refusal{
		Code: codeNotYet, Cluster: s.name,
		Message: fmt.Sprintf("%s: the API server temporarily rejects %s: %s", s.name, o.Ref, o.Rejected),
		Hint:    "this resolves by itself; `quorate apply` waits and retries",
	}
}

const codeNotYet = "not-yet"

// Early reports whether the plan is refused only for reasons that resolve by themselves.
func (p *Plan) Early() bool {
	return len(p.Refusals) > 0 && !slices.ContainsFunc(p.Refusals, func(r Refusal) bool { return r.Code != codeNotYet })
}

// Passing returns the conditions, as clauses, to wait for if temporary reasons keep the plan from running. It returns nil if waiting does
// not help.
func Passing(in Input) []string {
	var going, out []string
	for _, o := range in.Observed {
		if o.Unreachable == "" && o.State.NamespaceTerminating {
			going = append(going, o.Cluster)
		}
		for _, object := range o.Objects {
			if passes(object.Rejected) && !o.State.NamespaceTerminating {
				out = append(out, fmt.Sprintf("the API server of %s accepts %s (%s)", o.Cluster, object.Ref,
					regions.OneLine(object.Rejected)))
				break
			}
		}
	}
	if len(going) > 0 {
		out = slices.Insert(out, 0, "the namespace in "+strings.Join(going, ", ")+" is fully deleted")
	}
	if len(out) == 0 {
		return nil
	}
	if p := Build(in); len(p.Refusals) == 0 || len(p.Mute()) > 0 {
		return nil // the plan can run in part, or has another blocker
	}
	return out
}
