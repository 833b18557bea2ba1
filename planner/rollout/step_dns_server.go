package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// dnsServerPollInterval is needed because neither the credentials nor the responses of an in-cluster DNS server are watched.
const dnsServerPollInterval = time.Second

// dnsCredentialsStep issues the tokens with which one cluster's DNS server watches the others. Tokens never pass through the engine.
type dnsCredentialsStep struct{ stepBase }

// clustersToRead returns the step's own cluster first.
func (c dnsCredentialsStep) clustersToRead() []string {
	return append([]string{c.step.Cluster}, c.step.Payload.Peers...)
}

func (c dnsCredentialsStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := c.run.observeAll(ctx, c.clustersToRead())
	if err != nil || len(c.describeMissingPermission(v)) > 0 {
		return false, ""
	}
	if due := c.credentialsToIssue(v); len(due.Peers)+len(due.Extra) > 0 {
		return false, ""
	}
	return true, "the credentials of the DNS server in " + c.step.Cluster + " are up to date"
}

func (c dnsCredentialsStep) credentialsToIssue(v clusterSnapshot) planner.DNSCredentialsUpdate {
	for _, due := range planner.DNSCredentialsUpdates(c.run.Topology, v.sortedStates()) {
		if due.Cluster == c.step.Cluster {
			due.Peers = slices.DeleteFunc(due.Peers, func(peer string) bool {
				return !slices.Contains(c.step.Payload.Peers, peer)
			})
			return due
		}
	}
	return planner.DNSCredentialsUpdate{Cluster: c.step.Cluster}
}

// describeMissingPermission returns a wait message if quorate may not read the cluster's credentials.
func (c dnsCredentialsStep) describeMissingPermission(v clusterSnapshot) []string {
	if slices.Contains(v.states[c.step.Cluster].Forbidden, regions.UnreadDNSCredentials) {
		return []string{"permission to read " + c.secretName() + " in " + c.step.Cluster}
	}
	return nil
}

func (c dnsCredentialsStep) secretName() string {
	return "Secret/" + regions.CredentialsSecretName(c.run.Topology.Metadata.Name)
}

func (c dnsCredentialsStep) performStep(ctx context.Context) error {
	var seen clusterSnapshot
	err := c.waiter().pollUntil(ctx, waitSpec{
		clusters: c.clustersToRead(), timeout: c.waitTimeout(), pollInterval: dnsServerPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			var err error
			if seen, err = c.run.observeAll(ctx, c.clustersToRead()); err != nil {
				return nil, err
			}
			return c.describeMissingPermission(seen), nil
		},
	})
	if err != nil {
		return err
	}
	due := c.credentialsToIssue(seen)
	if len(due.Peers)+len(due.Extra) == 0 {
		return nil
	}
	if err := c.journalIntent(ctx, due.Summary(), seen); err != nil {
		return err
	}
	if err := c.run.Credentials.Issue(ctx, c.step.Cluster, due.Peers); err != nil {
		return fmt.Errorf("%w (the credentials issued so far are kept; the next apply issues the rest)", err)
	}
	return c.journalWrite(c.secretName(), "")
}

func (c dnsCredentialsStep) verifyStep(ctx context.Context) error {
	return c.waiter().pollUntil(ctx, waitSpec{
		clusters: c.clustersToRead(), timeout: c.waitTimeout(), pollInterval: dnsServerPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			v, err := c.run.observeAll(ctx, c.clustersToRead())
			if err != nil {
				return nil, err
			}
			missing := c.describeMissingPermission(v)
			if due := c.credentialsToIssue(v); len(missing) == 0 && len(due.Peers)+len(due.Extra) > 0 {
				missing = append(missing, fmt.Sprintf("%s in %s to be updated with the DNS server's credentials for %s (normally takes "+
					"seconds; reason for the update: %s)", c.secretName(), c.step.Cluster, strings.Join(append(due.Peers, due.Extra...),
					", "), due.Why))
			}
			return missing, nil
		},
	})
}

func newVerifyDNSAction(base stepBase) stepAction {
	if base.step.Payload.Condition == planner.ConditionDNSServerReady {
		return waitForDNSServerStep{base}
	}
	return waitForDNSRecordsStep{base}
}

const dnsServerImageFields = "serve.inCluster.image or serve.inCluster.forwarder in spec.dns.publish"

// waitForDNSServerStep waits until one cluster's DNS server is ready and serves the DNS zone.
type waitForDNSServerStep struct{ stepBase }

func (a waitForDNSServerStep) isAlreadyDone(ctx context.Context) (bool, string) {
	if missing, _ := a.describeNotReady(ctx); len(missing) > 0 {
		return false, ""
	}
	return true, "the DNS server in " + a.step.Cluster + " is ready and responding"
}

func (a waitForDNSServerStep) performStep(context.Context) error { return nil }

func (a waitForDNSServerStep) verifyStep(ctx context.Context) error {
	failures := newStartFailureTracker(a.waitTimeout(), a.run.Now)
	err := a.waiter().pollUntil(ctx, waitSpec{
		clusters: []string{a.step.Cluster}, timeout: a.waitTimeout(), pollInterval: dnsServerPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			missing, problem := a.describeNotReady(ctx)
			return missing, failures.checkDeploymentStart(a.step.Cluster, problem, dnsServerImageFields)
		},
	})
	if !a.run.Topology.MayHaveLoadBalancers() && !a.run.Topology.UsesHostNetwork() {
		return err
	}
	return withHintIfTimedOut(err, "check the log of container quorate in the new pods of Deployment "+
		regions.DNSServerName(a.run.Topology.Metadata.Name)+". If it rejects spec.network.mode, set serve.inCluster.image to this "+
		"version of quorate. If it cannot watch another cluster, make sure that cluster is reachable and has the current overlay. Then "+
		"re-run the command")
}

// describeNotReady re-reads the cluster and returns why the DNS server is not serving.
func (a waitForDNSServerStep) describeNotReady(ctx context.Context) (missing []string, problem regions.DeploymentProblem) {
	clusters := []string{a.step.Cluster}
	v, err := a.run.observeAll(ctx, clusters)
	if unread, isUnread := errors.AsType[readError](err); isUnread {
		return unread.missing, problem
	}
	server := cmp.Or(v.states[a.step.Cluster].DNSServer, &regions.DNSServerState{})
	if reason := server.Problem.AppendTo(server.NotReadyReason()); reason != "" {
		return []string{fmt.Sprintf("the DNS server in %s to become ready (%s)", a.step.Cluster, reason)}, server.Problem
	}
	if err := a.run.DNS.CheckServers(ctx, a.step.Cluster); err != nil {
		missing = []string{fmt.Sprintf("the DNS server in %s to serve the DNS zone (retrying after an error: %v)", a.step.Cluster, err)}
	}
	return missing, problem
}
