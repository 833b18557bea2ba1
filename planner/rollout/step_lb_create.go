package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// loadBalancerPollInterval is how often a step re-reads the Services of its cluster.
const loadBalancerPollInterval = 2 * time.Second

// loadBalancerClient changes the load balancer Services of the step's cluster, and journals each write.
type loadBalancerClient struct{ stepBase }

func (b stepBase) loadBalancerClient() loadBalancerClient { return loadBalancerClient{b} }

func (l loadBalancerClient) desiredSettings(id regions.ReplicaID) regions.LoadBalancer {
	return planner.LoadBalancerSettings(l.run.Topology, l.run.Profile, l.run.Desired[id.Cluster], id)
}

// writeService creates the replica's Service, or updates the one in seen.
func (l loadBalancerClient) writeService(ctx context.Context, seen clusterSnapshot, id regions.ReplicaID, settings regions.LoadBalancer,
	stage loadbalancer.Stage,
) error {
	state, name := seen.states[id.Cluster], "Service/"+regions.LoadBalancerName(id.Pod())
	if err := l.journalIntent(ctx, fmt.Sprintf("write %s: %+v", name, stage), seen); err != nil {
		return err
	}
	live := state.LoadBalancerOf(id)
	if pod := planner.FindPod(state, id); pod != nil && (live == nil || live.Published != stage.Published || !live.SelectsPod) {
		l.run.reachability.markRerouted(id)
	}
	service := loadbalancer.ServiceWithSettings(l.run.Topology, id, settings, stage)
	if err := l.run.Services.WriteService(ctx, id.Cluster, service, live); err != nil {
		return withHintIfDenied(fmt.Errorf("cannot write %s in %s: %w", name, id.Cluster, err), "check the permissions (`quorate rbac`), "+
			"the admission policies, and the ResourceQuota for services.loadbalancers and services.nodeports. Then re-run the command")
	}
	return l.journalWrite(name, "")
}

func (l loadBalancerClient) deleteService(ctx context.Context, seen clusterSnapshot, lb regions.LoadBalancerState) error {
	if err := l.journalIntent(ctx, "delete Service/"+lb.Name, seen); err != nil {
		return err
	}
	if err := l.run.Services.DeleteService(ctx, l.step.Cluster, lb); err != nil {
		return withHintIfDenied(fmt.Errorf("cannot delete Service/%s in %s: %w", lb.Name, l.step.Cluster, err), hintIfDeleteDenied)
	}
	return l.journalWrite("Service/"+lb.Name, "")
}

// requireAcceptableAddress returns a pendingError until the Service has an address, and fails if the address is rejected.
func (l loadBalancerClient) requireAcceptableAddress(state regions.ClusterState, lb regions.LoadBalancerState) error {
	if reason := planner.LoadBalancerRejection(l.run.Topology, state, lb); reason != "" {
		exposure := "The Service selects no pod"
		if lb.SelectsPod {
			exposure = "The Service still selects its pod"
		}
		return hintedError{
			fmt.Errorf("%s: %s. %s", state.Cluster, reason, exposure), "if the address is internal, list its range in " +
				"network.addresses.privateCIDRs. Otherwise correct the loadBalancer settings in the topology, or fix the load balancer " +
				"controller and delete the Service. Then re-run the command",
		}
	}
	if lb.ResolveError != "" {
		lb.IPs = nil // the other addresses cannot be checked yet
	}
	if lb.Terminating || len(lb.IPs) == 0 {
		return pendingError(fmt.Sprintf("Service %s/%s, which %s", state.Cluster, lb.Name, loadbalancer.Problem(&lb)))
	}
	return nil
}

// waitUntilProvisioned runs check on fresh reads of the step's cluster until nothing is pending.
func (l loadBalancerClient) waitUntilProvisioned(ctx context.Context, check func(context.Context, clusterSnapshot) error) error {
	return withHintIfTimedOut(l.statefulSetClient().pollStepCluster(ctx, loadBalancerPollInterval, check), "check the events of the "+
		"Service (kubectl describe service), and that a load balancer controller for its preset or className runs in "+l.step.Cluster+
		". Then re-run the command")
}

// forEachTarget combines the pendingErrors of all targets, so that one slow load balancer does not hold up the others.
func (l loadBalancerClient) forEachTarget(do func(regions.ReplicaID) error) error {
	var pending []string
	for _, id := range l.step.Payload.Targets {
		missing, err := pendingIfRetryable(do(id), l.step.Cluster)
		if err != nil {
			return err
		}
		pending = append(pending, missing...)
	}
	if len(pending) > 0 {
		return pendingError(summarisePending(pending))
	}
	return nil
}

// updateRecord changes the load balancer record in a cluster's state ConfigMap.
func (l loadBalancerClient) updateRecord(ctx context.Context, cluster string,
	change func(*regions.LoadBalancerRecord) *regions.LoadBalancerRecord,
) error {
	if err := l.journalIntent(ctx, "record the network mode in "+cluster, clusterSnapshot{}); err != nil {
		return err
	}
	err := l.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
		r.LoadBalancers = change(r.LoadBalancers)
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot record the network mode in the state ConfigMap in %s: %w", cluster, err)
	}
	return nil
}

// createLoadBalancersStep creates a cluster's Services without a backend, and makes each select its pod once its address is accepted.
// It uses no guard: it only adds paths, and the database may need them in order to become healthy.
type createLoadBalancersStep struct {
	loadBalancerClient
	// created has the Services that this step has created. It does not replace those again, even if a webhook changes their settings.
	created map[regions.ReplicaID]bool
}

func newCreateLoadBalancersAction(b stepBase) stepAction {
	return createLoadBalancersStep{b.loadBalancerClient(), map[regions.ReplicaID]bool{}}
}

func (c createLoadBalancersStep) performStep(ctx context.Context) error {
	// The record comes first, so that a topology without load balancers still finds the Services.
	err := c.updateRecord(ctx, c.step.Cluster, func(previous *regions.LoadBalancerRecord) *regions.LoadBalancerRecord {
		return regions.NewLoadBalancerRecord(c.step.Payload.Published || previous.IsRequired())
	})
	if err != nil || len(c.step.Payload.Targets) == 0 {
		return err
	}
	if err := c.verifyHairpin(ctx); err != nil {
		return err
	}
	began := c.run.Now()
	return c.waitUntilProvisioned(ctx, func(ctx context.Context, seen clusterSnapshot) error {
		return c.forEachTarget(func(id regions.ReplicaID) error {
			if err := c.requestAddress(ctx, seen, id); err != nil {
				return err
			}
			lb, published := seen.states[id.Cluster].LoadBalancerOf(id), c.step.Payload.Published
			if lb.SelectsPod && (lb.Published || !published) {
				return nil
			}
			if c.mayBeUpdating(*lb) && c.run.Now().Sub(began) < planner.LoadBalancerSettleTime {
				return pendingError(fmt.Sprintf("the load balancer controller to apply any change to Service %s/%s", id.Cluster, lb.Name))
			}
			return c.writeService(ctx, seen, id, lb.Settings, loadbalancer.Stage{SelectsPod: true, Published: published})
		})
	})
}

// mayBeUpdating reports whether an interrupted run may just have changed the Service, whose status would still show the previous address.
func (c createLoadBalancersStep) mayBeUpdating(lb regions.LoadBalancerState) bool {
	return !c.run.plan.Lifecycle().IsNew() && !lb.SelectsPod && !c.created[lb.Replica]
}

// requestAddress creates or replaces a Service as needed. It returns nil once the Service has an acceptable address.
func (c createLoadBalancersStep) requestAddress(ctx context.Context, seen clusterSnapshot, id regions.ReplicaID) (err error) {
	state, name := seen.states[id.Cluster], regions.LoadBalancerName(id.Pod())
	lb, want, withoutBackend := state.LoadBalancerOf(id), c.desiredSettings(id), loadbalancer.Stage{Published: c.step.Payload.Published}
	switch {
	case slices.Contains(state.ForeignServices, name):
		return hintedError{
			fmt.Errorf("%s: quorate needs the name %s for a load balancer, but another Service has that name", id.Cluster, name),
			"rename or delete that Service, then re-run the command",
		}
	case lb == nil:
		c.created[id] = true
		err = c.writeService(ctx, seen, id, want, withoutBackend)
	case lb.Terminating:
		return c.requireAcceptableAddress(state, regions.LoadBalancerState{Name: name, Terminating: true})
	case !c.created[id] && planner.IsLoadBalancerReplaced(*lb, want):
		err = c.deleteService(ctx, seen, *lb)
	case lb.SelectsPod && len(lb.IPs)+len(lb.Hostnames) == 0: // its next address has not been accepted
		err = c.writeService(ctx, seen, id, lb.Settings, withoutBackend)
	default:
		return c.requireAcceptableAddress(state, *lb)
	}
	if err != nil {
		return err
	}
	return pendingError(fmt.Sprintf("Service %s/%s, which has no address", id.Cluster, name))
}

// verifyHairpin checks a cluster's first load balancer if the replicas share a DNS server, which sends them through the load balancers
// even within their cluster.
func (c createLoadBalancersStep) verifyHairpin(ctx context.Context) error {
	if c.run.Topology.InClusterDNSServer() != nil {
		return nil
	}
	var probed *regions.LoadBalancerState
	err := c.waitUntilProvisioned(ctx, func(ctx context.Context, seen clusterSnapshot) error {
		state := seen.states[c.step.Cluster]
		if slices.ContainsFunc(state.LoadBalancers, func(lb regions.LoadBalancerState) bool { return loadbalancer.IsServing(&lb) }) {
			probed = nil
			return nil
		}
		probed = state.LoadBalancerOf(c.step.Payload.Targets[0])
		return c.forEachTarget(func(id regions.ReplicaID) error { return c.requestAddress(ctx, seen, id) })
	})
	if err != nil || probed == nil {
		return err
	}
	if err := c.journalIntent(ctx, "probe Service/"+probed.Name+" from a pod behind it", clusterSnapshot{}); err != nil {
		return err
	}
	message := fmt.Sprintf("waiting for a probe pod to reach itself through Service %s/%s (%s)",
		c.step.Cluster, probed.Name, strings.Join(probed.IPs, ", "))
	c.run.emitEvent(c.run.newStepEvent(EventStepWait, c.step, message))
	limited, cancel := c.run.Clock.WithTimeout(ctx, c.waitTimeout())
	defer cancel()
	if err := c.run.Hairpin.CheckHairpin(limited, c.step.Cluster, *probed, probed.Settings.Ports); err != nil {
		if ctx.Err() != nil {
			return errors.Join(context.Cause(ctx), err)
		}
		return hintedError{
			fmt.Errorf("cannot verify that a pod in %s can reach itself through its load balancer (hairpinning): %w", c.step.Cluster, err),
			"set spec.dns.publish.serve.inCluster, so that replicas in the same cluster use pod IPs. Alternatively, disable client IP " +
				"preservation, and include the cluster's own ranges in loadBalancer.sourceRanges. Then re-run the command",
		}
	}
	return nil
}
