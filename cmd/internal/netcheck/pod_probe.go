package netcheck

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const (
	// readinessGracePeriod is how long to wait for a running pod to become ready. The checks then run anyway, because a network that
	// blocks the kubelet's probes may still allow pod-to-pod traffic.
	readinessGracePeriod = 10 * time.Second
	podDeletionTimeout   = 30 * time.Second
	pollInterval         = 300 * time.Millisecond
)

// probePod is a probe Job and its pod.
type probePod struct {
	cluster string
	job     kube.Probe
	state   kube.ProbeState
	// targets are the addresses (ip:port) at which the other clusters reach this cluster. They belong to the pod, unless targetsReplicas.
	targets         []string
	targetsReplicas bool
	// hasService is true if the pod's load balancer Service may exist.
	hasService bool
}

func (p *networkProber) probeNamespace(cluster string) string {
	if !p.observed[cluster].State.NamespaceExists {
		return "default" // the deployment's namespace does not exist before installation
	}
	c, _ := p.Topology.ClusterByName(cluster)
	return c.Namespace
}

func (p *networkProber) newProbeJob(cluster, namespace string, ports []int) kube.Probe {
	job := kube.Probe{
		Deployment: p.Topology.Metadata.Name, Namespace: namespace, Name: p.name, Image: p.options.Image, Ports: ports,
		Nonce: p.name + "-" + cluster, Duration: p.options.PodStartTimeout + 4*checkTimeout,
		NamespaceUser: p.Topology.Spec.PodSecurity == regions.PodSecurityOpenShift,
	}
	if p.Topology.UsesLoadBalancers() {
		job.Duration += 2 * p.options.LoadBalancerTimeout
	}
	// The result depends on the subnets and firewall rules of the replicas' nodes, which may also be the only ones.
	c, _ := p.Topology.ClusterByName(cluster)
	for _, pool := range p.Topology.Pools(c) {
		if needs, err := preflight.PoolRequirements(p.Desired[cluster], pool.Name, 0); err == nil && pool.Replicas > 0 {
			job.Replica = &needs.Pod
			break
		}
	}
	return job
}

// forbiddenReport is the result of a probe that the user's role does not allow, which says nothing about the network.
func forbiddenReport(err error) *preflight.ProbeReport {
	return &preflight.ProbeReport{
		ProblemCode: preflight.CodeNotChecked, Problem: "the network was not checked: " + err.Error(),
		Hint: "obtain the permissions printed by `quorate rbac --mode probe`",
	}
}

// startProbePod creates a probe Job and waits until its pod listens. On failure, the second result describes the problem.
func (p *networkProber) startProbePod(ctx context.Context, cluster string, job kube.Probe) (*probePod, *preflight.ProbeReport) {
	pod, timeout := &probePod{cluster: cluster, job: job}, p.options.PodStartTimeout
	problem := func(format string, args ...any) *preflight.ProbeReport {
		needs := ""
		if job.HostNetwork {
			needs = fmt.Sprintf(", in the host network (Pod Security level privileged) of a node on which ports %v are free", job.Ports)
		}
		if job.Replica != nil && len(job.Replica.ImagePullSecrets) > 0 {
			needs += ", which needs the replicas' image pull Secrets"
		}
		return &preflight.ProbeReport{
			Problem: fmt.Sprintf(format, args...),
			Hint: "make sure that a pod with image " + job.Image + " can run in namespace " + job.Namespace + needs + ". To see the " +
				"required permissions, run `quorate rbac --mode probe`",
		}
	}
	err := p.Clusters[cluster].StartProbe(ctx, job)
	if failure.IsPermissionDenied(err) {
		return nil, forbiddenReport(err)
	}
	p.mu.Lock()
	p.created = append(p.created, pod)
	p.mu.Unlock()
	if err != nil {
		return nil, problem("could not start the network probe pod: %v", err)
	}
	pod.state, err = p.waitForProbePod(ctx, p.Clusters[cluster], job, timeout)
	switch state := pod.state; {
	case state.Ended != "":
		return nil, problem("the network probe pod exited immediately or cannot start: %s", state.Ended)
	case state.Address != "" && ctx.Err() == nil:
	case err != nil && state.Waits != "":
		return nil, problem("the network probe pod is not running after %s: %s", timeout, state.Waits)
	case err != nil:
		return nil, problem("the network probe pod is not running: %v", err)
	}
	return pod, nil
}

// waitForProbePod waits until the pod is ready, has exited, or has been running for readinessGracePeriod.
func (p *networkProber) waitForProbePod(
	ctx context.Context, cluster *kube.Cluster, job kube.Probe, timeout time.Duration,
) (state kube.ProbeState, err error) {
	var runningSince time.Time
	err = wait.PollUntilContextTimeout(ctx, pollInterval, timeout, true, func(ctx context.Context) (bool, error) {
		current, err := cluster.ProbeState(ctx, job)
		if err != nil {
			return false, err
		}
		state = current
		if state.Address == "" {
			return state.Ended != "", nil
		}
		if runningSince.IsZero() {
			runningSince = p.Now()
		}
		return state.Listens || p.Now().Sub(runningSince) >= readinessGracePeriod, nil
	})
	return state, err
}

func (p *networkProber) runQueries(ctx context.Context, pod *probePod, queries []preflight.ProbeQuery) ([]preflight.ProbeResult, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	args := []string{"probe", "reach"}
	for _, q := range queries {
		args = append(args, q.Argument())
	}
	out, err := p.Clusters[pod.cluster].ExecProbe(ctx, pod.job, pod.state.Pod, args)
	return preflight.ParseProbeResults(out), err
}

// deleteProbes deletes the Jobs and Services in all clusters and waits until they are gone, even after an interrupt.
func (p *networkProber) deleteProbes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), podDeletionTimeout)
	defer cancel()
	errs := make([]error, len(p.created))
	var group sync.WaitGroup
	for i, pod := range p.created {
		group.Go(func() {
			err := p.deleteProbe(ctx, pod)
			if err == nil {
				return
			}
			c, _ := p.Topology.ClusterByName(pod.cluster)
			what, kinds := "pod", "job"
			if pod.hasService {
				what, kinds = "pod and its load balancer", "job,service --ignore-not-found"
			}
			errs[i] = fmt.Errorf("cluster %s: could not confirm the deletion of the network probe %s: %w. Kubernetes will finish the "+
				"deletion automatically. To do it now, run: kubectl --context %s -n %s delete %s %s", pod.cluster, what, err, c.Context,
				pod.job.Namespace, kinds, pod.job.Name)
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

func (p *networkProber) deleteProbe(ctx context.Context, pod *probePod) error {
	cluster := p.Clusters[pod.cluster]
	err := cluster.DeleteProbe(ctx, pod.job)
	if pod.hasService {
		err = errors.Join(err, cluster.DeleteProbeService(ctx, pod.job))
	}
	if err != nil {
		return err
	}
	return wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		remaining, err := cluster.CountProbePods(ctx, pod.job)
		if err != nil || remaining > 0 || !pod.hasService {
			return remaining == 0, err
		}
		service, err := cluster.GetProbeService(ctx, pod.job)
		return service == nil, err
	})
}
