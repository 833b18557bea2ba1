package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/netcheck"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

// PreflightRegionExpansion reads the resources of the clusters of a multi-region expansion, and refuses overlapping pod CIDRs.
func (s *Session) PreflightRegionExpansion(ctx context.Context, clusters []adopt.Cluster) error {
	classes := adopt.ReferencedClasses(clusters)
	err := s.forEachCluster(clusters, func(c *adopt.Cluster, opened *kube.Cluster) (err error) {
		if c.HasClass, err = lookUpClasses(ctx, opened, classes); err != nil {
			return err
		}
		if c.Resources, err = opened.ReadResources(ctx, c.Namespace, time.Now); err == nil {
			c.Policies, err = opened.NetworkPolicies(ctx, c.Namespace)
		}
		return err
	})
	if err != nil {
		return err
	}
	sites := make([]preflight.TargetCluster, len(clusters))
	for i, c := range clusters {
		sites[i] = preflight.TargetCluster{Cluster: c.Name, Resources: c.Resources}
		if slices.Contains(c.Resources.Forbidden, "nodes") {
			fmt.Fprintf(s.Narration, "warning: no permission to list nodes in %s, so its pod CIDR was not checked for overlaps\n", c.Name)
		}
	}
	return s.reportNetworkFindings(sites, "pod-addresses")
}

// lookUpClasses reports which classes exist in a cluster. It omits those that the user may not read.
func lookUpClasses(ctx context.Context, c *kube.Cluster, classes []adopt.ClassRef) (map[adopt.ClassRef]bool, error) {
	out := map[adopt.ClassRef]bool{}
	for _, ref := range classes {
		exists, err := kube.HasClass(ctx, c, ref.Kind, ref.Name)
		if _, forbidden := errors.AsType[*kube.Forbidden](err); forbidden {
			continue
		} else if err != nil {
			return nil, err
		}
		out[ref] = exists
	}
	return out, nil
}

// ProbeClusterConnectivity starts a temporary pod in each cluster of a topology that is not saved yet, and tests the connections between
// them on the database's ports.
func (s *Session) ProbeClusterConnectivity(ctx context.Context, clusters []adopt.Cluster, topology []byte, o netcheck.Options) error {
	t, problems := load.Parse(topology, adopt.RegionExpansionFile)
	if errs := problems.Errors(); len(errs) > 0 {
		return errs
	}
	opened, err := s.openClusterClients(clusters)
	if err != nil {
		return err
	}
	pool := t.Pools(t.OrderedClusters()[0])[0].Name
	database := slices.DeleteFunc(slices.Clone(clusters[0].Objects), func(o map[string]any) bool {
		metadata, _ := o["metadata"].(map[string]any)
		return metadata["name"] != pool
	})
	network := netcheck.Checker{
		Topology: t, Clusters: opened, Desired: map[string][]map[string]any{}, Now: time.Now, Random: s.Random, Progress: s.Narration,
	}
	observed, sites := make([]planner.Observation, len(clusters)), make([]preflight.TargetCluster, len(clusters))
	for i, c := range clusters {
		network.Desired[c.Name], observed[i].Cluster, sites[i].Cluster = database, c.Name, c.Name
		observed[i].State.NamespaceExists = len(c.Objects) > 0 // every namespace has a ServiceAccount
	}
	o.OnlyConnectivity = true
	if err := network.Check(ctx, o, observed, sites); err != nil {
		return err
	}
	return s.reportNetworkFindings(sites, "network")
}

// ForbiddenProbeError returns an error if the user requested a network check that their role does not allow.
func ForbiddenProbeError(sites []preflight.TargetCluster) error {
	for _, site := range sites {
		if p := site.Probe; p != nil && p.ProblemCode == preflight.CodeNotChecked {
			return failure.WithHint(failure.UnsafePlan(errors.New(texts.SafeLine(p.Problem))), p.Hint)
		}
	}
	return nil
}

// reportNetworkFindings returns an error if any check failed, and otherwise prints the findings of the named check.
func (s *Session) reportNetworkFindings(sites []preflight.TargetCluster, check string) error {
	found := preflight.RunNetworkChecks(sites)
	if preflight.WorstLevel(found) == preflight.Failed {
		return failure.WithHint(failure.UnsafePlan(errors.New(describeFailedChecks("the network check failed (nothing was written or "+
			"changed). `quorate adopt --into` requires a flat network, in which pods reach each other by IP address", found))),
			"fix the failed checks, then re-run the command")
	}
	if err := ForbiddenProbeError(sites); err != nil {
		return err
	}
	for _, f := range found {
		switch {
		case f.Level == preflight.Warning && (f.Check == check || f.Code == preflight.CodeSourceRewritten):
			fmt.Fprintf(s.Narration, "warning: %s; %s\n", texts.SafeLine(f.Message), texts.SafeLine(f.Hint))
		case f.Check != check:
		case f.Cluster != "":
			fmt.Fprintf(s.Narration, "network: %s %s\n", f.Cluster, texts.SafeLine(f.Message))
		default:
			fmt.Fprintf(s.Narration, "network: %s\n", texts.SafeLine(f.Message))
		}
	}
	return nil
}
