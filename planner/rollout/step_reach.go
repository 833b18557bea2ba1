package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// reachPatience allows for negative caching in the pods' resolvers.
const reachPatience = 2 * time.Minute

// reachStep verifies from inside the replicas that their names in the DNS zone resolve to them, and that their certificates are valid for
// those names.
type reachStep struct{ stepBase }

func reachAction(b stepBase) action {
	if b.Profile.Hooks.Who == nil {
		return nil
	}
	return reachStep{b}
}

// call is one connection from a replica to a DNS name, at which another replica must respond.
type call struct {
	from, to regions.ReplicaID
	name     string
}

// calls has every replica dial the next, which tests each resolver and certificate, and the first replica dial the seed names.
func (r reachStep) calls() []call {
	targets := r.step.Payload.Targets
	var out []call
	for i, from := range targets {
		to := targets[(i+1)%len(targets)]
		out = append(out, call{from, to, r.database().host(to)})
	}
	for slot, to := range r.Slots {
		if slices.Contains(targets, to) && !r.Topology.ListsMembers() {
			out = append(out, call{targets[0], to, strings.TrimSuffix(dns.SlotName(r.Topology.Spec.DNS.Zone, slot), ".")})
		}
	}
	return out
}

func (r reachStep) perform(ctx context.Context) error {
	err := r.waits().poll(ctx, wait{
		clusters: r.clusters(), deadline: min(r.timeout(), reachPatience), recheck: electionRecheck, yields: true,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen := r.observeAll(ctx, r.clusters())
			if missing := r.names().missing(ctx, seen, r.step.Payload.Targets); len(missing) > 0 {
				return missing, nil
			}
			return r.unanswered(ctx, seen), nil
		},
	})
	if err != nil && ctx.Err() == nil && !r.stopping(ctx) {
		return fmt.Errorf("%w. This run has not switched any replica to its new DNS name. Use `quorate dns stub` to check that each "+
			"cluster's DNS forwards the DNS zone. Use `quorate certs check` to check that the certificates cover the new names", err)
	}
	return err
}

// unanswered returns a message for each probe that did not reach the right replica.
func (r reachStep) unanswered(ctx context.Context, seen view) []string {
	calls := r.calls()
	missing := make([]string, len(calls))
	group := r.Clock.Group()
	group.SetLimit(applyParallel)
	for i, c := range calls {
		group.Go(func() error { missing[i] = r.answers(ctx, seen, c); return nil })
	}
	_ = group.Wait() // the goroutines return no errors
	return slices.DeleteFunc(missing, func(text string) bool { return text == "" })
}

// answers compares the member that responds at the DNS name with the identity that the target replica reports.
func (r reachStep) answers(ctx context.Context, seen view, c call) string {
	own, err := r.who(ctx, c.to, planner.HostNow(r.Topology, seen.states[c.to.Cluster], c.to))
	if err != nil && !errors.Is(err, errShadowed) {
		return fmt.Sprintf("%s to report its member ID (%v)", c.to, err)
	}
	switch got, err := r.who(ctx, c.from, c.name); {
	case errors.Is(err, errShadowed):
		return r.anybodyAnswers(ctx, c)
	case err != nil:
		return fmt.Sprintf("%s to reach %s (%v)", c.from, c.name, err)
	case got != own && own != "":
		return fmt.Sprintf("%s to reach %s at %s (a different database member currently responds at that DNS name)", c.from, c.to, c.name)
	}
	return ""
}

var errShadowed = errors.New("an environment variable of the container overrides the client's endpoint")

// anybodyAnswers is the fallback for errEndpointOverridden. The DNS servers return the replica's address, so it suffices that some member
// responds at the name.
func (r reachStep) anybodyAnswers(ctx context.Context, c call) string {
	hook := r.Profile.Shadowing.Answers
	result, err := r.database().exec(ctx, c.from, hook.Command(c.name, r.Profile.SeedPort), hook.TimeoutDuration())
	switch {
	case err != nil:
		return fmt.Sprintf("%s to reach %s (%v)", c.from, c.name, err)
	case !hook.Done(result.Stderr + result.Stdout):
		return fmt.Sprintf("%s to reach %s (exit code %d: %s)", c.from, c.name, result.ExitCode, cmp.Or(refusal(result), "no output"))
	}
	return ""
}

// who returns the database and member that respond at a DNS name, as seen from a replica.
func (r reachStep) who(ctx context.Context, from regions.ReplicaID, name string) (string, error) {
	hook := r.Profile.Hooks.Who
	result, err := r.database().exec(ctx, from, hook.Command(name, r.Profile.SeedPort), hook.TimeoutDuration())
	if err != nil {
		return "", err
	}
	if r.Profile.Shadowing.Flag(result.Stderr) != "" {
		return "", errShadowed
	}
	who, err := hook.Extract(result.Stdout)
	if err != nil {
		return "", fmt.Errorf("exit code %d: %s", result.ExitCode, cmp.Or(refusal(result), "no output"))
	}
	return who, nil
}
