package session

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// findingWithSource is a fault in the built objects of a cluster, with the topology entry that causes it, such as spec.patches[0].
type findingWithSource struct {
	manifest.Finding
	source string
}

// checkManifests checks the built objects of every cluster. A fault that one entry causes in several clusters is reported once.
func (d *Deployment) checkManifests() {
	d.findings, d.findingSources = d.topologyFile.withLineNumbers(endpoints.Warnings(d.Topology, d.Desired)), map[string]string{}
	var reported []findingWithSource
	lines := map[string]int{}
	for _, overlay := range d.Rendering.Overlays {
		c, _ := d.Topology.ClusterByName(overlay.Cluster)
		for _, f := range slices.Concat(d.traceFindingSources(c, reported), d.findMisdirectedPatches(c, overlay)) {
			if _, known := lines[f.source]; !known {
				lines[f.source] = load.LineOfPath(d.topologyFile.Data, d.File, f.source)
			}
			d.findingSources[f.Key(c.Name)] = fmt.Sprintf("%s at %s:%d", f.source, d.File, lines[f.source])
			if _, file, found := strings.Cut(f.FindFile(d.Rendering.Files), "/"); found { // below base/ or topology/
				f.Message += " (from file " + texts.SafeValue(file) + ")"
				d.findingSources[f.Key(c.Name)] = "file " + texts.SafeValue(file) + " in " + d.findingSources[f.Key(c.Name)]
			}
			repeats := func(r findingWithSource) bool {
				return r.source == f.source && d.isDuplicateFinding(f.Finding, r.Finding)
			}
			if slices.ContainsFunc(reported, repeats) {
				continue
			}
			reported = append(reported, f)
			if d.isReportedElsewhere(c, f) {
				continue
			}
			d.findings = append(d.findings, regions.Problem{
				Severity: regions.SeverityWarning, Code: f.Code, Path: f.source, Line: lines[f.source],
				Message: "cluster " + c.Name + ": " + f.String(), Hint: f.Hint,
			})
		}
	}
}

const specBaseField = "spec.base"

// isReportedElsewhere reports whether a finding in a user's base needs no warning of its own. Missing scheduling rules show in the
// survival goal, and kustomize.CheckPitfalls warns about a StatefulSet that mounts no persistent volume at all.
func (d *Deployment) isReportedElsewhere(c regions.Cluster, f findingWithSource) bool {
	if f.source != specBaseField {
		return false
	}
	return f.Code == load.CodePlacementWeakened ||
		f.Code == load.CodeDataNotOnPVC && slices.ContainsFunc(d.Desired[c.Name], func(set map[string]any) bool {
			ref := planner.RefOf(set)
			return ref.IsBuiltinKind(f.Kind) && ref.Name == f.Name && !manifest.MountsPersistentVolume(set)
		})
}

// isDuplicateFinding reports whether two findings are one fault. The StatefulSets of different zones come from one manifest.
func (d *Deployment) isDuplicateFinding(a, b manifest.Finding) bool {
	return a.IsSameProblem(b) && (a.Name == b.Name || d.Topology.HasStatefulSetPerZone())
}

// traceFindingSources returns a cluster's faults with their sources, found by removing additions from last to first until the fault
// disappears. known holds the findings of other clusters, which are reused if this cluster has only shared additions.
func (d *Deployment) traceFindingSources(c regions.Cluster, known []findingWithSource) []findingWithSource {
	additions := d.Topology.CustomizationsOf(c.Name)
	isShared := func(source string) bool { return !strings.HasPrefix(source, "spec.regions") }
	onlyShared := !slices.ContainsFunc(additions, func(a regions.Customization) bool { return !isShared(a.Path) })
	without := map[int][]manifest.Finding{} // by the number of remaining additions
	var out []findingWithSource
	for _, f := range manifest.Check(d.Topology, c, d.Desired[c.Name]) {
		at := slices.IndexFunc(known, func(k findingWithSource) bool { return isShared(k.source) && d.isDuplicateFinding(f, k.Finding) })
		if at >= 0 && onlyShared {
			out = append(out, findingWithSource{f, known[at].source})
			continue
		}
		source := specBaseField
		if d.Topology.Spec.Base == "" {
			source = "spec.profile"
		}
		for n, addition := range slices.Backward(additions) {
			if _, done := without[n]; !done {
				_, built, _ := d.buildOverlayWith(c.Name, additions[:n]) // a build that fails has no findings
				without[n] = manifest.Check(d.Topology, c, built.Objects)
			}
			if !f.IsListedIn(without[n]) {
				source = addition.Path
				break
			}
		}
		out = append(out, findingWithSource{f, source})
	}
	return out
}

// findMisdirectedPatches checks the JSON patches of a cluster's additions and of the user's base.
func (d *Deployment) findMisdirectedPatches(c regions.Cluster, overlay kustomize.Overlay) []findingWithSource {
	var out []findingWithSource
	check := func(source string, file []byte) {
		for _, f := range manifest.CheckPatchTargets(d.Topology, c, file, d.Desired[c.Name]) {
			out = append(out, findingWithSource{f, source})
		}
	}
	checkDir := func(source, dir string) {
		for _, name := range slices.Sorted(maps.Keys(d.Rendering.Files)) {
			if strings.HasPrefix(name, dir+"/") {
				check(source, d.Rendering.Files[name])
			}
		}
	}
	if d.Topology.Spec.Base != "" {
		checkDir(specBaseField, "base")
	}
	for _, a := range d.Topology.CustomizationsOf(c.Name) {
		switch {
		case a.Component != "":
			checkDir(a.Path, d.Rendering.ComponentCopy(a.Component))
		case a.Patch.Path != "":
			check(a.Path, d.Rendering.Files[path.Join(overlay.Dir, kustomize.PatchCopy(a.Patch.Path))])
		default:
			check(a.Path, []byte(a.Patch.Patch))
		}
	}
	return out
}
