package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/addresses"
	"quorate.dev/quorate/regions/discover"
	"quorate.dev/quorate/regions/kube"
)

// discoverTimeout is short because a kubeconfig often lists clusters that no longer exist.
const discoverTimeout = 5 * time.Second

// DiscoverClusters queries the clusters of the contexts in parallel, without changing them. Failed clusters are returned as unreachable
// and cause no error. If services is set, it also finds the Service CIDR, which takes a dry run in older clusters.
func (s *Session) DiscoverClusters(ctx context.Context, contexts []string, services bool) ([]discover.Facts,
	[]discover.UnreachableContext, error,
) {
	targets := map[string]string{}
	for _, name := range contexts {
		targets[name] = name
	}
	clusters, openErr := kube.Open(s.Kubeconfig, targets,
		kube.Options{Version: s.Version, Logger: s.Log, RequestTimeout: discoverTimeout})
	if len(clusters) == 0 && openErr != nil {
		return nil, nil, failure.WithHint(failure.InvalidInput(openErr), "correct the kubeconfig, or specify a different file with "+
			"--kubeconfig")
	}
	if openErr != nil {
		fmt.Fprintf(s.Narration, "%v\n", openErr)
	}
	fmt.Fprintf(s.Narration, "querying the clusters of %d kubeconfig contexts (timeout %s per request)\n", len(clusters), discoverTimeout)
	facts, errs := make([]discover.Facts, len(contexts)), make([]error, len(contexts))
	serviceRanges := make([]*addresses.Services, len(contexts))
	var group sync.WaitGroup
	for i, name := range contexts {
		if cluster := clusters[name]; cluster != nil {
			group.Go(func() { facts[i], errs[i] = cluster.Discover(ctx) })
			if services {
				group.Go(func() { serviceRanges[i] = s.readServiceAddresses(ctx, cluster) })
			}
		}
	}
	group.Wait()
	if ctx.Err() != nil {
		return nil, nil, context.Cause(ctx)
	}
	var reachable []discover.Facts
	var unreachable []discover.UnreachableContext
	for i, name := range contexts {
		switch {
		case clusters[name] == nil:
			unreachable = append(unreachable, discover.UnreachableContext{Context: name, Reason: "invalid kubeconfig entry"})
		case errs[i] != nil:
			fmt.Fprintf(s.Narration, "%v\n", errs[i])
			unreachable = append(unreachable, discover.UnreachableContext{Context: name, Reason: kube.ShortErrorReason(errs[i])})
		default:
			facts[i].Services = serviceRanges[i]
			reachable = append(reachable, facts[i])
		}
	}
	return reachable, unreachable, nil
}

// readServiceAddresses returns nil on failure; the generated topology then notes what is missing.
func (s *Session) readServiceAddresses(ctx context.Context, cluster *kube.Cluster) *addresses.Services {
	found, err := cluster.ServiceAddresses(ctx)
	if err != nil {
		s.Log.DebugContext(ctx, "could not determine the Service CIDR", "cluster", cluster.Name(), "err", err)
		return nil
	}
	return &found
}

// ResolveContexts validates and deduplicates the named contexts, keeping their order. Without names, it returns all contexts.
func (s *Session) ResolveContexts(named []string) ([]string, error) {
	all, err := kube.Contexts(s.Kubeconfig)
	if err != nil {
		return nil, failure.InvalidInput(err)
	}
	if len(named) == 0 {
		return all, nil
	}
	var out, unknown []string
	for _, name := range named {
		if !slices.Contains(all, name) {
			unknown = append(unknown, fmt.Sprintf("--context %s: no such context in the kubeconfig (%s)", name,
				texts.SuggestName(name, all)))
		}
		if !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	if len(unknown) > 0 {
		return nil, failure.InvalidInput(errors.New(strings.Join(unknown, "\n")))
	}
	return out, nil
}
