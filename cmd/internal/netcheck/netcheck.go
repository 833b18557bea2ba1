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
	// Longest is the upper limit for Options.PodStartTimeout.
	Longest = 15 * time.Minute
	// asksFor limits all checks in one pod.
	asksFor = 30 * time.Second
	// listensAfter is how long to wait for a running pod to become ready. The checks then run anyway, because a network that blocks the
	// kubelet's probes may still allow pod-to-pod traffic.
	listensAfter = 10 * time.Second
	endsWithin   = 30 * time.Second
)

// Network checks the network between a deployment's clusters.
type Network struct {
	Topology *regions.Topology
	Clusters map[string]*kube.Cluster
	Desired  map[string][]map[string]any // overlay objects by cluster
	// Exec runs a command in a replica.
	Exec      func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)
	Now       func() time.Time
	Random    io.Reader
	Narration io.Writer
}

// Options selects where the checks run: in probe pods that use Image, or in replicas.
type Options struct {
	Image    string
	Replicas bool
	Within   time.Duration
	// PathsOnly omits the DNS checks in probe pods, for when the DNS server is not running yet.
	PathsOnly bool
}

// Check runs the checks from inside the clusters and stores the results in sites. It returns an error only if it is interrupted.
func (n Network) Check(ctx context.Context, o Options, observed []planner.Observation, sites []preflight.Site) error {
	p := &prober{Network: n, observed: map[string]planner.Observation{}, refused: map[string]bool{}}
	for _, o := range observed {
		p.observed[o.Cluster] = o
	}
	var found map[string]*preflight.Probe
	var err error
	if o.Replicas {
		found = p.fromReplicas(ctx)
	} else {
		found, err = p.fromPods(ctx, o)
	}
	for i := range sites {
		sites[i].Probe = found[sites[i].Cluster]
	}
	if ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	}
	if err != nil { // the results are still valid
		fmt.Fprintln(n.Narration, err)
	}
	return nil
}

// prober holds the state of one network check.
type prober struct {
	Network
	observed map[string]planner.Observation
	mu       sync.Mutex
	refused  map[string]bool // clusters in which the Job was certainly not created
}

// answered returns the reachable clusters in rollout order.
func (p *prober) answered() []string {
	var out []string
	for _, c := range p.Topology.OrderedClusters() {
		if o, known := p.observed[c.Name]; known && o.Unreachable == "" {
			out = append(out, c.Name)
		}
	}
	return out
}

// each calls do in parallel and collects the non-nil results.
func (p *prober) each(do func(cluster string) *preflight.Probe) map[string]*preflight.Probe {
	out := map[string]*preflight.Probe{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, cluster := range p.answered() {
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

// fromPods starts a pod in every cluster, waits until all listen, runs the checks, and always deletes the pods.
func (p *prober) fromPods(ctx context.Context, o Options) (found map[string]*preflight.Probe, err error) {
	id := make([]byte, 4)
	if _, err := io.ReadFull(p.Random, id); err != nil {
		return nil, fmt.Errorf("cannot generate a name for the probe Job: %w", err)
	}
	name := "quorate-preflight-" + hex.EncodeToString(id)
	defer func() { err = errors.Join(err, p.end(ctx, name)) }()
	fmt.Fprintf(p.Narration, "starting a network probe pod in every cluster (image %s, Job %s, timeout %s)\n", o.Image, name, o.Within)
	var mu sync.Mutex
	running := map[string]kube.ProbeState{}
	found = p.each(func(cluster string) *preflight.Probe {
		state, problem := p.start(ctx, cluster, p.job(cluster, name, o), o)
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
		for _, port := range p.ports(cluster) {
			targets[cluster] = append(targets[cluster], net.JoinHostPort(state.Address, strconv.Itoa(port)))
		}
	}
	maps.Copy(found, p.each(func(cluster string) *preflight.Probe {
		state, runs := running[cluster]
		if !runs {
			return nil
		}
		var names []preflight.Question
		if !o.PathsOnly {
			names = p.outside(cluster)
		}
		return p.ask(ctx, cluster, p.job(cluster, name, o), state.Pod, p.questions(cluster, targets, names))
	}))
	return found, nil
}

func (p *prober) job(cluster, name string, o Options) kube.Probe {
	namespace := "default" // the deployment's namespace does not exist before installation
	if p.observed[cluster].State.NamespaceExists {
		c, _ := p.Topology.ClusterByName(cluster)
		namespace = c.Namespace
	}
	return kube.Probe{
		Deployment: p.Topology.Metadata.Name, Namespace: namespace, Name: name, Image: o.Image, Ports: p.ports(cluster),
		Lasts:         o.Within + 2*asksFor,
		NamespaceUser: p.Topology.Spec.PodSecurity == regions.PodSecurityOpenShift,
	}
}

// start creates a cluster's probe Job and waits until its pod listens. On failure, the second result describes the problem.
func (p *prober) start(ctx context.Context, name string, job kube.Probe, o Options) (kube.ProbeState, *preflight.Probe) {
	cluster := p.Clusters[name]
	problem := func(format string, args ...any) *preflight.Probe {
		return &preflight.Probe{
			Problem: fmt.Sprintf(format, args...),
			Mend: "make sure that a pod with image " + o.Image + " can run in namespace " + job.Namespace + ". To see the required " +
				"permissions, run `quorate rbac --mode probe`",
		}
	}
	if err := cluster.StartProbe(ctx, job); err != nil {
		var forbidden *kube.Forbidden
		p.mu.Lock()
		defer p.mu.Unlock()
		p.refused[name] = errors.As(err, &forbidden)
		return kube.ProbeState{}, problem("could not start the network probe pod: %v", err)
	}
	state, err := p.listening(ctx, cluster, job, o.Within)
	switch {
	case state.Ended != "":
		return state, problem("the network probe pod exited immediately: %s", state.Ended)
	case state.Address != "" && ctx.Err() == nil:
		return state, nil
	case err != nil && state.Waits != "":
		return state, problem("the network probe pod is not running after %s: %s", o.Within, state.Waits)
	case err != nil:
		return state, problem("the network probe pod is not running: %v", err)
	}
	return state, nil
}

// listening waits until the pod is ready, has exited, or has been running for readinessGracePeriod.
func (p *prober) listening(
	ctx context.Context, cluster *kube.Cluster, job kube.Probe, within time.Duration,
) (state kube.ProbeState, err error) {
	var runs time.Time
	err = wait.PollUntilContextTimeout(ctx, 300*time.Millisecond, within, true, func(ctx context.Context) (bool, error) {
		now, err := cluster.ProbeState(ctx, job)
		if err != nil {
			return false, err
		}
		state = now
		if state.Address == "" {
			return state.Ended != "", nil
		}
		if runs.IsZero() {
			runs = p.Now()
		}
		return state.Listens || p.Now().Sub(runs) >= listensAfter, nil
	})
	return state, err
}

func (p *prober) ask(ctx context.Context, cluster string, job kube.Probe, pod string, asked []preflight.Question) *preflight.Probe {
	ctx, cancel := context.WithTimeout(ctx, asksFor)
	defer cancel()
	args := []string{"probe", "reach"}
	for _, q := range asked {
		args = append(args, q.Argument())
	}
	out, err := p.Clusters[cluster].ExecProbe(ctx, job, pod, args)
	if err != nil {
		return &preflight.Probe{
			Problem: "could not run the network check from the probe pod: " + err.Error(),
			Mend: "set --probe-image to an image of this quorate version. Also check that you have the permissions printed by " +
				"`quorate rbac --mode probe`",
		}
	}
	return preflight.Learned(cluster, "pod "+pod, asked, preflight.ReadAnswers(out))
}

// end deletes the Jobs in all clusters and waits until their pods are gone, even after an interrupt.
func (p *prober) end(ctx context.Context, name string) error {
	fmt.Fprintln(p.Narration, "deleting the network probe pods")
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endsWithin)
	defer cancel()
	var mu sync.Mutex
	var errs []error
	p.each(func(cluster string) *preflight.Probe {
		if p.refused[cluster] {
			return nil
		}
		job := p.job(cluster, name, Options{})
		err := p.Clusters[cluster].EndProbe(ctx, job)
		if err == nil {
			err = wait.PollUntilContextCancel(ctx, 300*time.Millisecond, true, func(ctx context.Context) (bool, error) {
				left, err := p.Clusters[cluster].ProbeLeft(ctx, job)
				return left == 0, err
			})
		}
		if err != nil {
			mu.Lock()
			defer mu.Unlock()
			errs = append(errs, fmt.Errorf("cluster %s: could not confirm that the network probe pod was deleted: %w. Kubernetes will "+
				"delete the pod automatically. To delete it now, run: kubectl --context %s -n %s delete job %s", cluster, err,
				p.contextOf(cluster), job.Namespace, name))
		}
		return nil
	})
	return errors.Join(errs...)
}

func (p *prober) contextOf(cluster string) string {
	c, _ := p.Topology.ClusterByName(cluster)
	return c.Context
}
