package kustomize

import (
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// ownOverlays is the profile whose overlay templates are used with a user base.
const ownOverlays = "generic"

// overBase replaces the profile's manifests with the generic overlays if the topology sets spec.base. Hooks, ports and the quorum model
// are kept.
func (p Profile) overBase(t *regions.Topology) (Profile, error) {
	if t.Spec.Base == "" || !p.BringsManifests() {
		return p, nil
	}
	generic, err := LoadProfile(ownOverlays)
	p.own, p.manifests = p.manifests, generic.manifests
	return p, err
}

// byOwnKeys switches to the health table keys and the quota advice that apply to a user base.
func (p *Profile) byOwnKeys() {
	if p.plain != nil {
		p.plain.byOwnKeys()
	}
	if space := p.Hooks.Space; space != nil && space.WayOut.BaseField != "" {
		space.WayOut.Field = space.WayOut.BaseField
	}
	if p.Hooks.Gate == nil {
		return
	}
	for i, t := range p.Hooks.Gate.Tables {
		if own := t.OwnKey; own != nil {
			t.Key, t.KeyValue, t.KeyAfter = own.Key, own.KeyValue, own.KeyAfter
			p.Hooks.Gate.Tables[i] = t
		}
	}
}

// renderSpread writes the patch that gives the replicas of a user base their DNS names and locality.
func renderSpread(files map[string][]byte, dir string, p Profile, v values) error {
	if !v.Spread {
		return nil
	}
	return expandTemplates(files, p.own, "own", dir, v)
}

// clustersDir holds a user base's per-cluster components, clusters/<cluster>. The cluster's overlay applies its component before it sets
// the replica count and image.
const clustersDir = "clusters"

// readClusterDirs reads each cluster's component and stores the resulting DNS settings in dns, by cluster name.
func (r *baseReader) readClusterDirs(dns map[string]map[string]dnsSettings) {
	common := slices.Clone(r.sets)
	for _, file := range slices.Sorted(maps.Keys(r.tree.files)) {
		dir := path.Dir(file)
		if path.Dir(dir) != path.Join(r.tree.dir, clustersDir) || kustomizationIn(r.tree.files, dir) != file {
			continue
		}
		r.readDir(dir, around{})
		dns[path.Base(dir)] = r.dnsOfSets()
		copy(r.sets, common)
	}
}

// component returns the path from the overlay to the cluster's component, or "" if there is none.
func (b userBase) component(c regions.Cluster) string {
	dir := path.Join(b.dir, clustersDir, c.Name)
	if strings.Contains(c.Name, "/") || kustomizationIn(b.files, dir) == "" {
		return ""
	}
	return path.Join(renderedBase, dir)
}
