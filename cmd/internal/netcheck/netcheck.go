// Package netcheck checks for `quorate preflight` that pods can reach each other and the DNS servers across clusters. It runs the checks
// in dedicated probe pods or in running replicas. Start with [Checker.Check].
package netcheck

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"strconv"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const (
	// MaxPodStartTimeout is the upper limit for Options.PodStartTimeout.
	MaxPodStartTimeout = 15 * time.Minute
	// checkTimeout limits all checks in one pod.
	checkTimeout = 30 * time.Second
	// readinessGracePeriod is how long to wait for a running pod to become ready. The checks then run anyway, because a network that
	// blocks the kubelet's probes may still allow pod-to-pod traffic.
	readinessGracePeriod = 10 * time.Second
	podDeletionTimeout   = 30 * time.Second
)

// Checker checks the network between a deployment's clusters.
type Checker struct {
	Topology *regions.Topology
	Clusters map[string]*kube.Cluster
	Desired  map[string][]map[string]any // overlay objects by cluster
	// Exec runs a command in a replica.
	Exec     func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)
	Now      func() time.Time
	Random   io.Reader
	Progress io.Writer
}

// Options selects where the checks run: in probe pods that use Image, or in replicas.
type Options struct {
	Image           string
	FromReplicas    bool
	PodStartTimeout time.Duration
	// SkipDNS omits the DNS checks in probe pods, for when the DNS server is not running yet.
	SkipDNS bool
}

// Check runs the checks from inside the clusters and stores the results in sites. It returns an error only if it is interrupted.
func (n Checker) Check(ctx context.Context, o Options, observed []planner.Observation, sites []preflight.TargetCluster) error {
	p := &networkProber{Checker: n, observed: map[string]planner.Observation{}, jobForbidden: map[string]bool{}}
	for _, o := range observed {
		p.observed[o.Cluster] = o
	}
	var found map[string]*preflight.ProbeReport
	var err error
	if o.FromReplicas {
		found = p.checkFromReplicas(ctx)
	} else {
		found, err = p.checkFromProbePods(ctx, o)
	}
	for i := range sites {
		sites[i].Probe = found[sites[i].Cluster]
	}
	if ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	}
	if err != nil { // the results are still valid
		fmt.Fprintln(n.Progress, err)
	}
	return nil
}

// networkProber holds the state of one network check.
type networkProber struct {
	Checker
	observed     map[string]planner.Observation
	mu           sync.Mutex
	jobForbidden map[string]bool // clusters in which the Job was certainly not created
}

// reachableClusters returns the reachable clusters in rollout order.
func (p *networkProber) reachableClusters() []string {
	var out []string
	for _, c := range p.Topology.OrderedClusters() {
		if o, known := p.observed[c.Name]; known && o.Unreachable == "" {
			out = append(out, c.Name)
		}
	}
	return out
}

// forEachReachableCluster calls do in parallel and collects the non-nil results.
func (p *networkProber) forEachReachableCluster(do func(cluster string) *preflight.ProbeReport) map[string]*preflight.ProbeReport {
	out := map[string]*preflight.ProbeReport{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, cluster := range p.reachableClusters() {
		group.Go(func() {
			if found := do(cluster); found != nil {
				mu.Lock()
				defer mu.Unlock()
				out[cluster] = found
			}
		})
	}
	group.Wait()
	return out
}

// checkFromProbePods starts a pod in every cluster, waits until all listen, runs the checks, and always deletes the pods.
func (p *networkProber) checkFromProbePods(ctx context.Context, o Options) (found map[string]*preflight.ProbeReport, err error) {
	id := make([]byte, 4)
	if _, err := io.ReadFull(p.Random, id); err != nil {
		return nil, fmt.Errorf("cannot generate a name for the probe Job: %w", err)
	}
	name := "quorate-preflight-" + hex.EncodeToString(id)
	defer func() { err = errors.Join(err, p.deleteProbeJobs(ctx, name)) }()
	fmt.Fprintf(p.Progress, "starting a network probe pod in every cluster (image %s, Job %s, timeout %s)\n", o.Image, name,
		o.PodStartTimeout)
	var mu sync.Mutex
	running := map[string]kube.ProbeState{}
	found = p.forEachReachableCluster(func(cluster string) *preflight.ProbeReport {
		state, problem := p.startProbePod(ctx, cluster, p.probeJobSpec(cluster, name, o), o)
		if problem == nil {
			mu.Lock()
			defer mu.Unlock()
			running[cluster] = state
		}
		return problem
	})
	if ctx.Err() != nil {
		return found, context.Cause(ctx)
	}
	targets := map[string][]string{}
	for cluster, state := range running {
		for _, port := range p.probePorts(cluster) {
			targets[cluster] = append(targets[cluster], net.JoinHostPort(state.Address, strconv.Itoa(port)))
		}
	}
	maps.Copy(found, p.forEachReachableCluster(func(cluster string) *preflight.ProbeReport {
		state, isRunning := running[cluster]
		if !isRunning {
			return nil
		}
		var names []preflight.ProbeQuery
		if !o.SkipDNS {
			names = p.probePodDNSChecks(cluster)
		}
		return p.checkFromProbePod(ctx, cluster, p.probeJobSpec(cluster, name, o), state.Pod, p.buildChecks(cluster, targets, names))
	}))
	return found, nil
}

func (p *networkProber) probeJobSpec(cluster, name string, o Options) kube.Probe {
	namespace := "default" // the deployment's namespace does not exist before installation
	if p.observed[cluster].State.NamespaceExists {
		c, _ := p.Topology.ClusterByName(cluster)
		namespace = c.Namespace
	}
	return kube.Probe{
		Deployment: p.Topology.Metadata.Name, Namespace: namespace, Name: name, Image: o.Image, Ports: p.probePorts(cluster),
		Lasts:         o.PodStartTimeout + 2*checkTimeout,
		NamespaceUser: p.Topology.Spec.PodSecurity == regions.PodSecurityOpenShift,
	}
}

// startProbePod creates a cluster's probe Job and waits until its pod listens. On failure, the second result describes the problem.
func (p *networkProber) startProbePod(ctx context.Context, name string, j kube.Probe, o Options) (kube.ProbeState, *preflight.ProbeReport) {
	cluster := p.Clusters[name]
	problem := func(format string, args ...any) *preflight.ProbeReport {
		return &preflight.ProbeReport{
			Problem: fmt.Sprintf(format, args...),
			Mend: "make sure that a pod with image " + o.Image + " can run in namespace " + j.Namespace + ". To see the required " +
				"permissions, run `quorate rbac --mode probe`",
		}
	}
	if err := cluster.StartProbe(ctx, j); err != nil {
		var forbidden *kube.Forbidden
		p.mu.Lock()
		defer p.mu.Unlock()
		p.jobForbidden[name] = errors.As(err, &forbidden)
		return kube.ProbeState{}, problem("could not start the network probe pod: %v", err)
	}
	state, err := p.waitForProbePod(ctx, cluster, j, o.PodStartTimeout)
	switch {
	case state.Ended != "":
		return state, problem("the network probe pod exited immediately: %s", state.Ended)
	case state.Address != "" && ctx.Err() == nil:
		return state, nil
	case err != nil && state.Waits != "":
		return state, problem("the network probe pod is not running after %s: %s", o.PodStartTimeout, state.Waits)
	case err != nil:
		return state, problem("the network probe pod is not running: %v", err)
	}
	return state, nil
}

// waitForProbePod waits until the pod is ready, has exited, or has been running for readinessGracePeriod.
func (p *networkProber) waitForProbePod(
	ctx context.Context, cluster *kube.Cluster, job kube.Probe, timeout time.Duration,
) (state kube.ProbeState, err error) {
	var runningSince time.Time
	err = wait.PollUntilContextTimeout(ctx, 300*time.Millisecond, timeout, true, func(ctx context.Context) (bool, error) {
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

func (p *networkProber) checkFromProbePod(ctx context.Context, cluster string, job kube.Probe, pod string,
	checks []preflight.ProbeQuery,
) *preflight.ProbeReport {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	args := []string{"probe", "reach"}
	for _, q := range checks {
		args = append(args, q.Argument())
	}
	out, err := p.Clusters[cluster].ExecProbe(ctx, job, pod, args)
	if err != nil {
		return &preflight.ProbeReport{
			Problem: "could not run the network check from the probe pod: " + err.Error(),
			Mend: "set --probe-image to an image of this quorate version. Also check that you have the permissions printed by " +
				"`quorate rbac --mode probe`",
		}
	}
	return preflight.NewProbeReport(cluster, "pod "+pod, checks, preflight.ParseProbeResults(out))
}

// deleteProbeJobs deletes the Jobs in all clusters and waits until their pods are gone, even after an interrupt.
func (p *networkProber) deleteProbeJobs(ctx context.Context, name string) error {
	fmt.Fprintln(p.Progress, "deleting the network probe pods")
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), podDeletionTimeout)
	defer cancel()
	var mu sync.Mutex
	var errs []error
	p.forEachReachableCluster(func(cluster string) *preflight.ProbeReport {
		if p.jobForbidden[cluster] {
			return nil
		}
		job := p.probeJobSpec(cluster, name, Options{})
		err := p.Clusters[cluster].DeleteProbe(ctx, job)
		if err == nil {
			err = wait.PollUntilContextCancel(ctx, 300*time.Millisecond, true, func(ctx context.Context) (bool, error) {
				remaining, err := p.Clusters[cluster].CountProbePods(ctx, job)
				return remaining == 0, err
			})
		}
		if err != nil {
			mu.Lock()
			defer mu.Unlock()
			errs = append(errs, fmt.Errorf("cluster %s: could not confirm that the network probe pod was deleted: %w. Kubernetes will "+
				"delete the pod automatically. To delete it now, run: kubectl --context %s -n %s delete job %s", cluster, err,
				p.kubeContextOf(cluster), job.Namespace, name))
		}
		return nil
	})
	return errors.Join(errs...)
}

func (p *networkProber) kubeContextOf(cluster string) string {
	c, _ := p.Topology.ClusterByName(cluster)
	return c.Context
}
