package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// isTransientRejection reports whether the API server rejected an object for a temporary reason that does not depend on its content
// (apiserver, pkg/admission and pkg/registry/generic/registry/store.go).
func isTransientRejection(rejected string) bool {
	return slices.ContainsFunc([]string{
		"because it is being terminated",  // the namespace
		"object is being deleted: ",       // an object of the same name
		"status unknown for quota: ",      // quota usage is not computed yet
		"not yet ready to handle request", // the server has just started
	}, func(sentence string) bool { return strings.Contains(rejected, sentence) })
}

func transientRefusal(s *targetCluster, o regions.ObjectState) Refusal {
	return Refusal{
		Code: codeTransient, Cluster: s.name,
		Message: fmt.Sprintf("%s: the API server temporarily rejects %s: %s", s.name, o.Ref, o.Rejected),
		Hint:    "this resolves by itself; `quorate apply` waits and retries",
	}
}

const codeTransient = "not-yet"

// HasOnlyTransientRefusals reports whether the plan is refused only for reasons that resolve by themselves.
func (p *Plan) HasOnlyTransientRefusals() bool {
	return len(p.Refusals) > 0 && !slices.ContainsFunc(p.Refusals, func(r Refusal) bool { return r.Code != codeTransient })
}

// TransientWaitConditions returns the conditions, as clauses, to wait for if temporary reasons keep the plan from running. It returns nil
// if waiting does not help.
func TransientWaitConditions(in Input) []string {
	var terminating, out []string
	for _, o := range in.Observed {
		if o.Unreachable == "" && o.State.NamespaceTerminating {
			terminating = append(terminating, o.Cluster)
		}
		for _, object := range o.Objects {
			if isTransientRejection(object.Rejected) && !o.State.NamespaceTerminating {
				out = append(out, fmt.Sprintf("the API server of %s accepts %s (%s)", o.Cluster, object.Ref,
					texts.SafeLine(object.Rejected)))
				break
			}
		}
	}
	if len(terminating) > 0 {
		out = slices.Insert(out, 0, "the namespace in "+strings.Join(terminating, ", ")+" is fully deleted")
	}
	if len(out) == 0 {
		return nil
	}
	if p := Build(in); len(p.Refusals) == 0 || len(p.UnreachableClusters()) > 0 {
		return nil // the plan can run in part, or has another blocker
	}
	return out
}
