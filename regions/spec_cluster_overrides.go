package regions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// ImageOf returns the database image in a cluster.
func (t *Topology) ImageOf(c Cluster) string { return cmp.Or(c.Image, t.Spec.Image) }

// StorageOf returns the storage settings in a cluster.
func (t *Topology) StorageOf(c Cluster) Storage {
	return Storage{Size: cmp.Or(c.Storage.Size, t.Spec.Storage.Size), ClassName: cmp.Or(c.Storage.ClassName, t.Spec.Storage.ClassName)}
}

// ResourcesOf returns the requests and limits in a cluster: spec.resources with the cluster's overrides.
func (t *Topology) ResourcesOf(c Cluster) Resources {
	return Resources{
		Requests: mergeOverrides(t.Spec.Resources.Requests, c.Resources.Requests),
		Limits:   mergeOverrides(t.Spec.Resources.Limits, c.Resources.Limits),
	}
}

// WithDefaults defaults requests and limits to each other if one is entirely unset. Individual resources are not defaulted.
func (r Resources) WithDefaults() (requests, limits map[string]string) {
	requests, limits = r.Requests, r.Limits
	if len(requests) == 0 {
		requests = limits
	}
	if len(limits) == 0 {
		limits = requests
	}
	return requests, limits
}

// SidecarOf returns a sidecar's settings in a cluster: the profile's defaults with the topology's overrides.
func (t *Topology) SidecarOf(name string, c Cluster) Sidecar {
	s := t.Spec.Sidecars[name]
	s.Storage.ClassName = cmp.Or(s.Storage.ClassName, t.StorageOf(c).ClassName)
	for _, defaults := range t.ProfileFacts().Sidecars {
		if defaults.Name == name {
			s.Storage.Size = cmp.Or(s.Storage.Size, defaults.StorageSize)
			s.Resources = Resources{
				mergeOverrides(defaults.Requests, s.Resources.Requests), mergeOverrides(defaults.Limits, s.Resources.Limits),
			}
		}
	}
	return s
}

func mergeOverrides(all, own map[string]string) map[string]string {
	if len(own) == 0 {
		return all
	}
	out := maps.Clone(own)
	for name, quantity := range all {
		if _, replaced := own[name]; !replaced {
			out[name] = quantity
		}
	}
	return out
}

// Customization is a kustomize component or patch that applies to a cluster. Path is its location in the topology, such as spec.patches[0].
// Component is the component's directory, or empty for a Patch.
type Customization struct {
	Path      string
	Component string
	Patch     Patch
}

// CustomizationsOf returns a cluster's customizations in the order in which they apply: components before patches, and global ones before
// the cluster's own.
func (t *Topology) CustomizationsOf(cluster string) []Customization {
	var components, patches []Customization
	add := func(owner string, dirs []string, list []Patch) {
		for i, dir := range dirs {
			components = append(components, Customization{Path: fmt.Sprintf("%s.components[%d]", owner, i), Component: dir})
		}
		for i, patch := range list {
			patches = append(patches, Customization{Path: fmt.Sprintf("%s.patches[%d]", owner, i), Patch: patch})
		}
	}
	add("spec", t.Spec.Components, t.Spec.Patches)
	for i, region := range t.Spec.Regions {
		for j, c := range region.Clusters {
			if c.Name == cluster {
				add(fmt.Sprintf("spec.regions[%d].clusters[%d]", i, j), c.Components, c.Patches)
			}
		}
	}
	return append(components, patches...)
}

// WithCustomizations returns the topology with only these customizations, on one cluster.
func (t *Topology) WithCustomizations(cluster string, additions []Customization) *Topology {
	out := *t
	out.Spec.Components, out.Spec.Patches, out.Spec.Regions = nil, nil, nil
	var own Cluster
	for _, a := range additions {
		if a.Component != "" {
			own.Components = append(own.Components, a.Component)
			continue
		}
		own.Patches = append(own.Patches, a.Patch)
	}
	for _, region := range t.Spec.Regions {
		clusters := slices.Clone(region.Clusters)
		for i := range clusters {
			clusters[i].Components, clusters[i].Patches = nil, nil
			if clusters[i].Name == cluster {
				clusters[i].Components, clusters[i].Patches = own.Components, own.Patches
			}
		}
		out.Spec.Regions = append(out.Spec.Regions, Region{Name: region.Name, Clusters: clusters})
	}
	return &out
}
