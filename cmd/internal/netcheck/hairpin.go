package netcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/loadbalancer"
)

var (
	// ErrNoHairpin means that the probe pod ran, but did not reach itself through the load balancer in time.
	ErrNoHairpin = errors.New("a pod cannot connect to itself through its own load balancer (hairpinning)")
	// ErrOutdatedProbe means that the probe image cannot identify the peer of a connection.
	ErrOutdatedProbe = errors.New("the probe image is from an older quorate version, so the check was not done")
)

// CheckHairpin checks that a pod can connect to itself through a replica's load balancer, on the Service's ports. The Service must not
// select the replica yet: a probe pod takes the replica's place. A load balancer registers its targets late, so the check repeats until
// it passes or ctx ends. The pod is gone when it returns, even after an interrupt, unless the error says otherwise.
//
// It needs the fields Topology, Clusters, Desired, Now and Random.
func (n Checker) CheckHairpin(ctx context.Context, cluster string, lb regions.LoadBalancerState, ports []int) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cluster %s: hairpin check of Service %s: %w", cluster, texts.SafeValue(lb.Name), err)
		}
	}()
	if err := n.validateHairpinTarget(lb, ports); err != nil {
		return err
	}
	p, err := n.newProber("quorate-hairpin-", Options{Image: n.Topology.HelperImage(), PodStartTimeout: MaxPodStartTimeout})
	if err != nil {
		return err
	}
	if deadline, limited := ctx.Deadline(); limited {
		p.options.PodStartTimeout = max(time.Until(deadline).Round(time.Second), time.Second)
	}
	ctx, cancel := context.WithTimeout(ctx, p.options.PodStartTimeout+time.Second) // the pod must outlive the check
	defer cancel()
	defer func() { err = errors.Join(err, p.deleteProbes(ctx)) }()
	c, _ := n.Topology.ClusterByName(cluster)
	job := p.newProbeJob(cluster, c.Namespace, preferUnprivileged(ports))
	job.Labels = map[string]string{loadbalancer.PendingLabel: lb.Replica.Pod()}
	pod, problem := p.startProbePod(ctx, cluster, job)
	if problem != nil {
		return fmt.Errorf("%s; %s", texts.SafeLine(problem.Problem), problem.Hint)
	}
	return p.waitForHairpin(ctx, pod, joinHostsAndPorts(lb.IPs, job.Ports))
}

func (n Checker) validateHairpinTarget(lb regions.LoadBalancerState, ports []int) error {
	switch rejection := loadbalancer.Rejection(n.Topology, lb); {
	case n.Topology.HelperImage() == "":
		return errors.New("spec.helperImage is not set. Set it to an image of this quorate version that all clusters can pull")
	case rejection != "":
		return errors.New(texts.SafeLine(rejection) + ". Configure an internal load balancer in network.loadBalancer")
	case lb.SelectsPod:
		return errors.New("the Service already selects its replica, so it cannot route to a probe pod. To check hairpinning, run " +
			"`quorate preflight --probe-image IMAGE`")
	case len(lb.IPs) == 0 || len(ports) == 0:
		return errors.New("the Service has no address or no port. Check its events with `kubectl describe service`")
	}
	return nil
}

// waitForHairpin needs one success for each target. Until its deadline, the pod of a killed run receives some of the connections.
func (p *networkProber) waitForHairpin(ctx context.Context, pod *probePod, targets []string) error {
	pending := lists.Map(targets, func(target string) preflight.ProbeQuery {
		return preflight.IdentityQuery(pod.cluster, target, pod.job.Nonce)
	})
	failure := ""
	var execErr error
	err := wait.PollUntilContextCancel(ctx, retryInterval, true, func(ctx context.Context) (bool, error) {
		results, err := p.runQueries(ctx, pod, pending)
		switch {
		case err != nil:
			execErr = err
			if kube.IsDenied(err) {
				return false, err
			}
			return false, nil
		case preflight.IsProbeOutdated(results):
			return false, fmt.Errorf("%w. Set spec.helperImage to an image of this quorate version", ErrOutdatedProbe)
		}
		pending = lists.Filter(pending, func(q preflight.ProbeQuery) bool {
			reason := q.ResultIn(results).Error
			failure = cmp.Or(reason, failure)
			return reason != ""
		})
		return len(pending) == 0, nil
	})
	switch {
	case err == nil, !wait.Interrupted(err), errors.Is(ctx.Err(), context.Canceled):
		return err
	case failure == "":
		return fmt.Errorf("could not run the check in pod %s: %w. Re-run the command", pod.state.Pod, cmp.Or(execErr, err))
	}
	return fmt.Errorf("%w: %s; %s", ErrNoHairpin, texts.SafeLine(failure), preflight.HairpinHint)
}

// preferUnprivileged omits the ports below 1024, unless there are no others.
func preferUnprivileged(ports []int) []int {
	if out := lists.Filter(ports, isUnprivileged); len(out) > 0 {
		return out
	}
	return ports
}
