// Package netcheck finds out for `quorate preflight` whether the pods of the clusters reach one another and the name
// servers: it asks in pods of its own, or in replicas that run.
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
	// Longest is the longest time that pods may be given to run.
	Longest = 15 * time.Minute
	// asksFor limits the questions in a pod.
	asksFor = 30 * time.Second
	// listensAfter is how long to wait, once a pod runs, until its node finds it listening. A network that keeps nodes from
	// pods may let pods through, and that is what the pods are asked about: after that time they are asked all the same.
	listensAfter = 10 * time.Second
	// endsWithin is how long to wait for the pods to end.
	endsWithin = 30 * time.Second
)

// Network is what has to be known about the clusters between which the network is checked.
type Network struct {
	Topology *regions.Topology
	Clusters map[string]*kube.Cluster
	Desired  map[string][]map[string]any // the objects of the overlays, per cluster
	// Exec runs a command in a replica.
	Exec      func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)
	Now       func() time.Time
	Random    io.Reader
	Narration io.Writer
}

// Options say from where the network is looked at; the zero value: from nowhere.
type Options struct {
	Image    string
	Replicas bool
	Within   time.Duration // for the pods to run
	// PathsOnly has pods of their own ask for no names: the name server need not run yet.
	PathsOnly bool
}

// Check looks at the network from inside the clusters, and notes in each site what was found. Only an interrupt is an error.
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
	if err != nil { // what was found is still good
		fmt.Fprintln(n.Narration, err)
	}
	return nil
}

// prober asks questions from inside the clusters that answered.
type prober struct {
	Network
	observed map[string]planner.Observation
	mu       sync.Mutex
	refused  map[string]bool // clusters in which no pod was made, for certain
}

// answered returns the clusters that can be asked, in rollout order.
func (p *prober) answered() []string {
	var out []string
	for _, c := range p.Topology.OrderedClusters() {
		if o, known := p.observed[c.Name]; known && o.Unreachable == "" {
			out = append(out, c.Name)
		}
	}
	return out
}

// each does something for every cluster at once.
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

// fromPods starts a pod in every cluster, waits until all listen, lets each look for the others, and ends them all, whatever happened.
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
	namespace := "default" // before an installation the deployment's own is not there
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

// start makes a cluster's pod and waits until it listens; if it does not, the result says why.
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

// listening waits until a pod listens, has ended, or has run for so long that its node may be unable to see it listen.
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

// ask lets a cluster's pod check the network.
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

// end removes the pods of all clusters and waits until they are gone, also after an interrupt.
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
