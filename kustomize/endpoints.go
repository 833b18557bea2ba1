package kustomize

import (
	"cmp"
	"path"
	"slices"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// endpointsDir is the proxies' kustomize directory, in a profile and in an overlay.
const endpointsDir = "endpoints"

// proxyValues are the settings of one cluster's proxies. They are zero without spec.endpoints.
type proxyValues struct {
	Name, Service, Image string
	Port, Threads        int
	// Near are the members in the cluster's region, Far the others, and Readers the region's read replicas. All are sorted, so that
	// reordering regions reloads nothing.
	Near, Far, Readers []proxyServer
}

// proxyServer is a replica. Its Name is POD.CLUSTER.
type proxyServer struct{ Name, Host string }

func proxyTemplateValues(t *regions.Topology, p profiles.Profile, region string) proxyValues {
	if t.Spec.Endpoints == nil || p.Endpoints == nil {
		return proxyValues{}
	}
	v := proxyValues{
		Name: regions.ProxyName(t.Metadata.Name), Service: regions.EndpointServiceName(t.Metadata.Name), Image: t.Spec.Endpoints.Image,
		Port: p.Endpoints.Port, Threads: cmp.Or(t.Spec.Endpoints.Threads, 2),
	}
	replicas := regions.WithoutRemovedClusters(t).Replicas()
	slices.SortFunc(replicas, func(a, b regions.Replica) int { return a.ID.Compare(b.ID) })
	for _, r := range replicas {
		name, list := r.ID.Pod()+"."+r.ID.Cluster, &v.Far
		switch isRead := t.IsReadPool(r.ID.Pool); {
		case isRead && r.Region != region:
			continue
		case isRead:
			list = &v.Readers
		case r.Region == region:
			list = &v.Near
		}
		*list = append(*list, proxyServer{name, name + "." + normalizedDNSZone(t)})
	}
	return v
}

func renderEndpoints(files map[string][]byte, dir string, p profiles.Profile, v templateValues) error {
	if v.Proxy.Image == "" {
		return nil
	}
	err := renderTemplateDir(files, p.Templates(), endpointsDir, path.Join(dir, endpointsDir), v)
	if !v.Policy {
		delete(files, path.Join(dir, endpointsDir, networkPolicyFile))
	}
	return err
}
