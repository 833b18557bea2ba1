// Package netcheck checks from inside the clusters that pods can reach each other, the DNS servers and the API servers. It runs the checks
// in dedicated probe pods or in running replicas. Start with [Checker.Check], for `quorate preflight`, and [Checker.CheckHairpin].
package netcheck

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const (
	// MaxPodStartTimeout is the upper limit for Options.PodStartTimeout and Options.LoadBalancerTimeout.
	MaxPodStartTimeout = 15 * time.Minute
	// checkTimeout limits one round of checks in one pod.
	checkTimeout = 30 * time.Second
	// retryInterval separates the attempts to connect through a load balancer.
	retryInterval = time.Second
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
	// LoadBalancerTimeout limits the wait for the address of a probe pod's load balancer, and then the wait until it forwards connections.
	LoadBalancerTimeout time.Duration
	// OnlyConnectivity checks nothing but the connections between the probe pods, for a topology that is not complete yet.
	OnlyConnectivity bool
}

// Check runs the checks from inside the clusters and stores the results in sites. It returns an error only if it is interrupted, or
// cannot generate a name.
func (n Checker) Check(ctx context.Context, o Options, observed []planner.Observation, sites []preflight.TargetCluster) error {
	p, err := n.newProber("quorate-preflight-", o)
	if err != nil {
		return err
	}
	for _, o := range observed {
		p.observed[o.Cluster] = o
	}
	for _, site := range sites {
		p.sites[site.Cluster] = site
	}
	var found map[string]*preflight.ProbeReport
	if o.FromReplicas {
		found = p.checkFromReplicas(ctx)
	} else {
		found, err = p.checkFromProbePods(ctx)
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
	options  Options
	name     string // of the Jobs
	observed map[string]planner.Observation
	sites    map[string]preflight.TargetCluster
	mu       sync.Mutex
	created  []*probePod // the probes whose Jobs may exist
}

func (n Checker) newProber(prefix string, o Options) (*networkProber, error) {
	id := make([]byte, 4)
	if _, err := io.ReadFull(n.Random, id); err != nil {
		return nil, fmt.Errorf("cannot generate a name for the probe Job: %w", err)
	}
	return &networkProber{
		Checker: n, options: o, name: prefix + hex.EncodeToString(id),
		observed: map[string]planner.Observation{}, sites: map[string]preflight.TargetCluster{},
	}, nil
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
func (p *networkProber) checkFromProbePods(ctx context.Context) (found map[string]*preflight.ProbeReport, err error) {
	defer func() {
		fmt.Fprintln(p.Progress, "deleting the network probe pods")
		err = errors.Join(err, p.deleteProbes(ctx))
	}()
	fmt.Fprintf(p.Progress, "starting a network probe pod in every cluster (image %s, Job %s, timeout %s)\n", p.options.Image, p.name,
		p.options.PodStartTimeout)
	if p.Topology.UsesLoadBalancers() {
		fmt.Fprintf(p.Progress, "creating a temporary load balancer in every cluster, which your cloud provider may bill (Service %s); "+
			"waiting up to %s for its address\n", p.name, p.options.LoadBalancerTimeout)
	}
	var mu sync.Mutex
	running := map[string]*probePod{}
	found = p.forEachReachableCluster(func(cluster string) *preflight.ProbeReport {
		pod, problem := p.startListener(ctx, cluster)
		if problem == nil {
			mu.Lock()
			defer mu.Unlock()
			running[cluster] = pod
		}
		return problem
	})
	if ctx.Err() != nil {
		return found, context.Cause(ctx)
	}
	if p.Topology.UsesLoadBalancers() && len(running) > 0 {
		fmt.Fprintf(p.Progress, "waiting up to %s for the load balancers to forward connections\n", p.options.LoadBalancerTimeout)
	}
	maps.Copy(found, p.forEachReachableCluster(func(cluster string) *preflight.ProbeReport {
		if running[cluster] == nil {
			return nil
		}
		return p.checkFromProbePod(ctx, running[cluster], running)
	}))
	p.checkNodeRoutes(found, func(cluster string, queries []preflight.ProbeQuery) *preflight.ProbeReport {
		return p.runChecks(ctx, running[cluster], queries)
	})
	return found, nil
}

// startListener starts a cluster's probe pod, and determines how the other clusters reach it.
func (p *networkProber) startListener(ctx context.Context, cluster string) (*probePod, *preflight.ProbeReport) {
	job := p.newProbeJob(cluster, p.probeNamespace(cluster), p.probePorts(cluster))
	var replicas []string
	if job.HostNetwork = p.Topology.UsesHostNetwork(); job.HostNetwork {
		// Replicas hold the database's ports, and the probe must not take those ports while a replica restarts.
		if replicas = p.hostNetworkReplicaIPs(cluster); len(replicas) > 0 {
			job.Ports = []int{spareHostPort}
		}
	}
	pod, problem := p.startProbePod(ctx, cluster, job)
	switch {
	case problem != nil:
		return nil, problem
	case p.Topology.UsesLoadBalancers():
		return pod, p.exposeThroughLoadBalancer(ctx, pod)
	case len(replicas) > 0:
		pod.targets, pod.targetsReplicas = joinHostsAndPorts(replicas, preflight.Ports(p.Desired[cluster])), true
	default:
		pod.targets = joinHostsAndPorts([]string{pod.state.Address}, job.Ports)
	}
	return pod, nil
}

// checkFromProbePod repeats the checks in load-balancer mode, because a new load balancer registers its targets late.
func (p *networkProber) checkFromProbePod(ctx context.Context, pod *probePod, running map[string]*probePod) *preflight.ProbeReport {
	queries := p.connectionQueries(pod.cluster, running)
	if !p.options.OnlyConnectivity {
		queries = append(queries, p.probePodDNSChecks(pod.cluster)...)
	}
	report := p.runChecks(ctx, pod, queries)
	isSettled := func() bool {
		paths := report.Paths
		if preflight.NeedsHairpin(p.Topology) {
			paths = slices.Concat(paths, report.Hairpin)
		}
		return !slices.ContainsFunc(paths, func(path preflight.NetworkPath) bool { return path.Error != "" })
	}
	if p.Topology.UsesLoadBalancers() && !isSettled() {
		// After a timeout, the last report has the reason. An attempt uses ctx, so that the timeout does not cut it short.
		_ = wait.PollUntilContextTimeout(ctx, retryInterval, p.options.LoadBalancerTimeout, false, func(context.Context) (bool, error) {
			report = p.runChecks(ctx, pod, queries)
			return isSettled(), nil
		})
	}
	if report.Problem == "" {
		p.checkAPIServers(ctx, pod, report)
	}
	return report
}

func (p *networkProber) runChecks(ctx context.Context, pod *probePod, queries []preflight.ProbeQuery) *preflight.ProbeReport {
	results, err := p.runQueries(ctx, pod, queries)
	if failure.IsPermissionDenied(err) {
		return forbiddenReport(err)
	}
	if err != nil {
		return &preflight.ProbeReport{
			Problem: "could not run the network check from the probe pod: " + err.Error(),
			Hint:    "set --probe-image to an image of this quorate version",
		}
	}
	return preflight.NewProbeReport(pod.cluster, "pod "+pod.state.Pod, queries, results)
}
