package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// nameServerRecheck is needed because neither the credentials nor the responses of an in-cluster DNS server are watched.
const nameServerRecheck = time.Second

// credentialsStep issues the tokens with which one cluster's DNS server watches the others. Tokens never pass through the engine.
type credentialsStep struct{ stepBase }

// concerned returns the step's own cluster first.
func (c credentialsStep) concerned() []string {
	return append([]string{c.step.Cluster}, c.step.Payload.Peers...)
}

func (c credentialsStep) satisfied(ctx context.Context) (bool, string) {
	v := c.observeAll(ctx, c.concerned())
	if len(v.silent(c.concerned())) > 0 || len(c.unlooked(v)) > 0 {
		return false, ""
	}
	if due := c.due(v); len(due.Peers)+len(due.Extra) > 0 {
		return false, ""
	}
	return true, "the credentials of the DNS server in " + c.step.Cluster + " are up to date"
}

func (c credentialsStep) due(v view) planner.DueCredentials {
	for _, due := range planner.CredentialsDue(c.Topology, v.all()) {
		if due.Cluster == c.step.Cluster {
			due.Peers = slices.DeleteFunc(due.Peers, func(peer string) bool {
				return !slices.Contains(c.step.Payload.Peers, peer)
			})
			return due
		}
	}
	return planner.DueCredentials{Cluster: c.step.Cluster}
}

// unlooked returns a wait message if quorate may not read the cluster's credentials.
func (c credentialsStep) unlooked(v view) []string {
	if slices.Contains(v.states[c.step.Cluster].NotLooked, regions.NotLookedCredentials) {
		return []string{"permission to read " + c.secret() + " in " + c.step.Cluster}
	}
	return nil
}

func (c credentialsStep) secret() string {
	return "Secret/" + regions.CredentialsName(c.Topology.Metadata.Name)
}

func (c credentialsStep) perform(ctx context.Context) error {
	var seen view
	err := c.waits().poll(ctx, wait{
		clusters: c.concerned(), deadline: c.timeout(), recheck: nameServerRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen = c.observeAll(ctx, c.concerned())
			return append(seen.silent(c.concerned()), c.unlooked(seen)...), nil
		},
	})
	if err != nil {
		return err
	}
	due := c.due(seen)
	if len(due.Peers)+len(due.Extra) == 0 {
		return nil
	}
	if err := c.intend(due.Summary(), seen); err != nil {
		return err
	}
	if err := c.Credentials.Issue(ctx, c.step.Cluster, due.Peers); err != nil {
		return fmt.Errorf("%w (the credentials issued so far are kept; the next apply issues the rest)", err)
	}
	return c.wrote(c.secret(), "")
}

func (c credentialsStep) verify(ctx context.Context) error {
	return c.waits().poll(ctx, wait{
		clusters: c.concerned(), deadline: c.timeout(), recheck: nameServerRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v := c.observeAll(ctx, c.concerned())
			missing := append(v.silent(c.concerned()), c.unlooked(v)...)
			if due := c.due(v); len(missing) == 0 && len(due.Peers)+len(due.Extra) > 0 {
				missing = append(missing, fmt.Sprintf("%s in %s to be updated with the DNS server's credentials for %s (%s)",
					c.secret(), c.step.Cluster, strings.Join(append(due.Peers, due.Extra...), ", "), due.Why))
			}
			return missing, nil
		},
	})
}

func namesAction(base stepBase) action {
	if base.step.Payload.Condition == planner.ConditionStanding {
		return nameServerStep{base}
	}
	return namesStep{base}
}

// nameServerStep waits until one cluster's DNS server is ready and serves the DNS zone.
type nameServerStep struct{ stepBase }

func (a nameServerStep) satisfied(ctx context.Context) (bool, string) {
	if len(a.missing(ctx)) > 0 {
		return false, ""
	}
	return true, "the DNS server in " + a.step.Cluster + " is ready and responding"
}

func (a nameServerStep) perform(context.Context) error { return nil }

func (a nameServerStep) verify(ctx context.Context) error {
	return a.waits().poll(ctx, wait{
		clusters: []string{a.step.Cluster}, deadline: a.timeout(), recheck: nameServerRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) { return a.missing(ctx), nil },
	})
}

// missing re-reads the cluster and returns why the DNS server is not serving.
func (a nameServerStep) missing(ctx context.Context) []string {
	clusters := []string{a.step.Cluster}
	v := a.observeAll(ctx, clusters)
	if silent := v.silent(clusters); len(silent) > 0 {
		return silent
	}
	if missing := v.states[a.step.Cluster].Authority.Missing(); missing != "" {
		return []string{fmt.Sprintf("the DNS server in %s to become ready (%s)", a.step.Cluster, missing)}
	}
	if err := a.Authority.Answers(ctx, a.step.Cluster); err != nil {
		return []string{fmt.Sprintf("the DNS server in %s to serve the DNS zone (%v)", a.step.Cluster, err)}
	}
	return nil
}
