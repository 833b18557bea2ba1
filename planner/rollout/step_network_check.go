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

// dnsPropagationTimeout allows for negative caching in the pods' resolvers.
const dnsPropagationTimeout = 2 * time.Minute

// connectivityCheckStep verifies from inside the replicas that their names in the DNS zone resolve to them, and that their certificates
// are valid for those names.
type connectivityCheckStep struct{ stepBase }

func newConnectivityAction(b stepBase) stepAction {
	if b.run.Profile.Hooks.MemberIdentity == nil {
		return nil
	}
	return connectivityCheckStep{b}
}

// dialProbe is one connection from a replica to a DNS name, at which another replica must respond.
type dialProbe struct {
	from, to regions.ReplicaID
	name     string
}

// buildProbes has every replica dial the next, which tests each resolver and certificate, and the first replica dial the seed names.
func (r connectivityCheckStep) buildProbes() []dialProbe {
	targets := r.step.Payload.Targets
	var out []dialProbe
	for i, from := range targets {
		to := targets[(i+1)%len(targets)]
		out = append(out, dialProbe{from, to, r.databaseClient().declaredHost(to)})
	}
	for seed, to := range r.run.Slots {
		if slices.Contains(targets, to) && !r.run.Topology.UsesMemberList() {
			out = append(out, dialProbe{targets[0], to, strings.TrimSuffix(dns.SeedName(r.run.Topology.Spec.DNS.Zone, seed), ".")})
		}
	}
	return out
}

func (r connectivityCheckStep) performStep(ctx context.Context) error {
	err := r.waiter().pollUntil(ctx, waitSpec{
		clusters: r.run.activeClusters(), timeout: min(r.waitTimeout(), dnsPropagationTimeout), pollInterval: electionPollInterval,
		interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := r.run.observeAll(ctx, r.run.activeClusters())
			if err != nil {
				return nil, err
			}
			if missing := r.dnsChecker().describePendingRecords(ctx, seen, r.step.Payload.Targets); len(missing) > 0 {
				return missing, nil
			}
			return r.runProbes(ctx, seen), nil
		},
	})
	if err != nil && ctx.Err() == nil && !r.run.isStopRequested(ctx) {
		return fmt.Errorf("%w. This run has not switched any replica to its new DNS name. Use `quorate dns stub` to check that each "+
			"cluster's DNS forwards the DNS zone. Use `quorate certs check` to check that the certificates cover the new names", err)
	}
	return err
}

// runProbes returns a message for each probe that did not reach the right replica.
func (r connectivityCheckStep) runProbes(ctx context.Context, seen clusterSnapshot) []string {
	probes := r.buildProbes()
	missing := make([]string, len(probes))
	group := r.run.Clock.Group()
	group.SetLimit(maxParallelWrites)
	for i, c := range probes {
		group.Go(func() error { missing[i] = r.probeIdentity(ctx, seen, c); return nil })
	}
	_ = group.Wait() // the goroutines return no errors
	return slices.DeleteFunc(missing, func(text string) bool { return text == "" })
}

// probeIdentity compares the member that responds at the DNS name with the identity that the target replica reports.
func (r connectivityCheckStep) probeIdentity(ctx context.Context, seen clusterSnapshot, c dialProbe) string {
	want, err := r.queryIdentityAt(ctx, c.to, planner.CurrentHostname(r.run.Topology, seen.states[c.to.Cluster], c.to))
	if err != nil && !errors.Is(err, errEndpointOverridden) {
		return fmt.Sprintf("%s to report its member ID (retrying after an error: %v)", c.to, err)
	}
	return r.expectIdentity(ctx, c, want)
}

// expectIdentity returns "" if the member that responds at the DNS name has this identity. If want is empty, any member may respond.
func (r connectivityCheckStep) expectIdentity(ctx context.Context, c dialProbe, want string) string {
	switch got, err := r.queryIdentityAt(ctx, c.from, c.name); {
	case errors.Is(err, errEndpointOverridden):
		return r.probeAnyMember(ctx, c)
	case err != nil:
		return fmt.Sprintf("%s to reach %s (retrying after an error: %v)", c.from, c.name, err)
	case got != want && want != "":
		return fmt.Sprintf("%s to reach %s at %s (a different database member currently responds at that DNS name)", c.from, c.to, c.name)
	}
	return ""
}

var errEndpointOverridden = errors.New("an environment variable of the container overrides the client's endpoint")

// probeAnyMember is the fallback for errEndpointOverridden. The DNS servers return the replica's address, so it suffices that some member
// responds at the name.
func (r connectivityCheckStep) probeAnyMember(ctx context.Context, c dialProbe) string {
	hook := r.run.Profile.EnvFlagConflict.Probe
	result, err := r.databaseClient().execInReplica(ctx, c.from, hook.Command(c.name, r.run.Profile.SeedPort), hook.TimeoutDuration())
	switch {
	case err != nil:
		return fmt.Sprintf("%s to reach %s (retrying after an error: %v)", c.from, c.name, err)
	case !hook.IsAlreadyDone(result.Stderr + result.Stdout):
		return fmt.Sprintf("%s to reach %s (exit code %d: %s)", c.from, c.name, result.ExitCode, cmp.Or(describeCommandFailure(result),
			"no output"))
	}
	return ""
}

// queryIdentityAt returns the database and member that respond at a DNS name, as seen from a replica.
func (r connectivityCheckStep) queryIdentityAt(ctx context.Context, from regions.ReplicaID, name string) (string, error) {
	hook := r.run.Profile.Hooks.MemberIdentity
	result, err := r.databaseClient().execInReplica(ctx, from, hook.Command(name, r.run.Profile.SeedPort), hook.TimeoutDuration())
	if err != nil {
		return "", err
	}
	if r.run.Profile.EnvFlagConflict.ConflictingFlag(result.Stderr) != "" {
		return "", errEndpointOverridden
	}
	identity, err := hook.Extract(result.Stdout)
	if err != nil {
		return "", fmt.Errorf("exit code %d: %s", result.ExitCode, cmp.Or(describeCommandFailure(result), "no output"))
	}
	return identity, nil
}
