package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	networkingv1 "k8s.io/api/networking/v1"

	"quorate.dev/quorate/cmd/internal/drillprobe"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// endpointProbe is the probe of one region, and the NetworkPolicies that it needs in its cluster.
type endpointProbe struct {
	drillprobe.EndpointProbe
	cluster  string
	policies []*networkingv1.NetworkPolicy
}

// EndpointProbeOptions describe a drill to ProbeThroughEndpoints.
type EndpointProbeOptions struct {
	// Lost are the replicas that the drill affects. With DeletesAll, they all run the probe nevertheless.
	Lost              []regions.ReplicaID
	Write, DeletesAll bool
	// Bypass keeps the database probes.
	Bypass bool
}

// ProbeThroughEndpoints replaces the database probe of each region with one through its endpoint, where that is possible. It changes
// nothing in the clusters.
func (w *Clusters) ProbeThroughEndpoints(ctx context.Context, d *DrillMeasurement, observed []planner.Observation, o EndpointProbeOptions) {
	spec := w.Topology.ProfileFacts().Endpoints
	if w.Topology.Spec.Endpoints == nil || spec == nil || spec.Probe == nil {
		return
	}
	if o.Bypass {
		d.NotMeasured = append(d.NotMeasured, "the endpoints, because of --bypass-endpoints")
		return
	}
	covered := map[string]bool{}
	for _, r := range slices.Concat(w.Topology.MemberReplicas(), w.Topology.Replicas()) {
		at := slices.IndexFunc(observed, func(o planner.Observation) bool { return o.Cluster == r.ID.Cluster && o.Unreachable == "" })
		if covered[r.Region] || at < 0 || !o.DeletesAll && slices.Contains(o.Lost, r.ID) {
			continue
		}
		covered[r.Region] = true
		probe, err := w.newEndpointProbe(ctx, observed[at], r, o)
		if err != nil {
			d.NotMeasured = append(d.NotMeasured, fmt.Sprintf("the endpoint in %s, because %v", r.Region, err))
			fmt.Fprintf(w.Narration, "note: the probe in %s bypasses the endpoint, because %v\n", r.Region, err)
			continue
		}
		d.endpoints = append(d.endpoints, probe)
		d.Probes = lists.Filter(d.Probes, func(p drillprobe.Probe) bool { return p.Name != drillprobe.DatabaseName || p.From != r.Region })
	}
}

func (w *Clusters) newEndpointProbe(ctx context.Context, seen planner.Observation, r regions.Replica, o EndpointProbeOptions) (
	probe endpointProbe, err error,
) {
	cluster, _ := w.Topology.ClusterByName(r.ID.Cluster)
	client, scope := w.clientAndScope(cluster.Name)
	spec, objects := w.Topology.ProfileFacts().Endpoints, w.Desired[cluster.Name]
	service := endpoints.ServiceIn(w.Topology, cluster, objects)
	if service.Port == 0 {
		return probe, errors.New("no Service leads to the proxies; see `quorate validate`")
	}
	request := kube.ExecRequest{
		Namespace: scope.Namespace, Pod: r.ID.Pod(), Container: scope.Container, Argv: service.ProbeCommand(*spec.Probe, o.Write),
	}
	probe.cluster, probe.EndpointProbe = cluster.Name, drillprobe.EndpointProbe{
		Name: map[bool]string{false: "reads", true: "commits"}[o.Write] + " through the endpoint", From: r.Region,
		ProbesDeletedPod: o.DeletesAll,
		Attach: func(ctx context.Context, in io.Reader, out, errOut io.Writer) (int, error) {
			return client.Attach(ctx, request, kube.Streams{In: in, Out: out, Err: errOut})
		},
	}
	if err := probe.CheckInstalled(ctx); err != nil {
		return probe, fmt.Errorf("%w. Run `quorate apply` to update them", err)
	}
	// If this fails, PrepareEndpointProbes finds out whether a policy is needed.
	probe.policies, _ = client.ProbePolicies(ctx, scope, endpoints.PodLabels(objects, "StatefulSet", r.ID.Pool),
		endpoints.PodLabels(objects, "Deployment", regions.ProxyName(scope.Deployment)), spec.Port)
	isIsolated := len(probe.policies) > 0 || manifest.FindObject(objects, "NetworkPolicy", regions.ProxyName(scope.Deployment)) != nil
	if isIsolated && len(w.queryMissingPermissions(ctx, seen, access.EndpointProbe(w.PermissionContext(cluster)))) > 0 {
		return probe, errors.New("your role cannot manage the NetworkPolicy that admits the probe. Regenerate it with `quorate rbac`")
	}
	return probe, nil
}

// endpointWarmUp includes the time that a network plugin takes to apply a new NetworkPolicy.
const endpointWarmUp = 30 * time.Second

// PrepareEndpointProbes admits the probes to the proxies. It fails unless every endpoint works, because no downtime could be measured.
func (w *Clusters) PrepareEndpointProbes(ctx context.Context, d *DrillMeasurement) error {
	errs, created := make([]error, len(d.endpoints)), make([]bool, len(d.endpoints))
	var group sync.WaitGroup
	for i, p := range d.endpoints {
		group.Go(func() {
			if created[i], errs[i] = w.ByName[p.cluster].CreateProbePolicies(ctx, p.policies); errs[i] == nil {
				errs[i] = p.AwaitSuccess(ctx, endpointWarmUp)
			}
			if errs[i] != nil {
				errs[i] = fmt.Errorf("%s in %s failed for %s: %w", p.Name, p.From, endpointWarmUp, errs[i])
			}
		})
	}
	group.Wait()
	err := errors.Join(errs...)
	if err != nil && slices.Contains(created, true) { // otherwise another drill may be using them
		w.DeleteProbePolicies(ctx, d)
	}
	if err == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return failure.WithHint(failure.UnsafePlan(fmt.Errorf("refused [endpoint-down]: no failure was injected: %w", err)),
		"run `quorate status`. If the endpoints work, but a network policy keeps the replicas from them, pass --bypass-endpoints")
}

// DeleteProbePolicies also runs after an interrupt. A policy that remains admits only the replicas, and `quorate drill revert` deletes it.
func (w *Clusters) DeleteProbePolicies(ctx context.Context, d *DrillMeasurement) {
	for _, p := range lists.Filter(d.endpoints, func(p endpointProbe) bool { return len(p.policies) > 0 }) {
		client, scope := w.clientAndScope(p.cluster)
		if _, err := client.DeleteProbePolicies(context.WithoutCancel(ctx), scope, false); err != nil {
			fmt.Fprintf(w.Narration, "note: run `quorate drill revert` to delete the probe's NetworkPolicy: %v\n", err)
		}
	}
}

// ProbesEndpoints reports whether any region is probed through its endpoint.
func (d *DrillMeasurement) ProbesEndpoints() bool { return len(d.endpoints) > 0 }

// startEndpointProbes returns once each has a first result, so that it has seen the time before the failure. They fill reports.
func (d *DrillMeasurement) startEndpointProbes(ctx context.Context, group *sync.WaitGroup, reports []drill.ProbeReport) {
	waiting, cancel := context.WithTimeout(ctx, endpoints.ProbeIdleTime)
	defer cancel()
	var firsts []context.Context
	for i, p := range d.endpoints {
		first, done := context.WithCancel(waiting)
		firsts = append(firsts, first)
		group.Go(func() { reports[i] = p.Run(ctx, func(string) { done() }) })
	}
	for _, first := range firsts {
		<-first.Done()
	}
}
