package session

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/border"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
)

// placed returns the problems, with their line numbers, as an error, or nil if there are none.
func (d Declaration) placed(problems regions.Problems) error {
	if len(problems) == 0 {
		return nil
	}
	return InvalidTopology{d.File, d.located(problems)}
}

func (d Declaration) located(problems regions.Problems) regions.Problems {
	for i := range problems {
		problems[i].Line = regions.LineOf(d.Data, d.File, problems[i].Path)
	}
	return problems
}

// addNamed adds the component and patch files, whose paths are relative to the topology file.
func (d Declaration) addNamed(r kustomize.Rendering, t *regions.Topology) error {
	names := func(o kustomize.Overlay) bool {
		return slices.ContainsFunc(t.AdditionsOf(o.Cluster), func(a regions.Addition) bool { return a.Component+a.Patch.Path != "" })
	}
	if !slices.ContainsFunc(r.Overlays, names) {
		return nil
	}
	beside, err := border.Beside(d.File)
	if err != nil {
		return failure.Advise(failure.Invalid(fmt.Errorf("%s references component or patch files, but its directory \"%s\" %w", d.File,
			filepath.Dir(d.File), err)), "save the topology as a file next to its components and patches")
	}
	return d.placed(r.AddNamed(t, beside))
}

// additions validates the effect of a topology's components and patches (its additions) on the overlays.
type additions struct {
	*Deployment
	blamed map[string]bool // topology paths of the entries that are already reported
	found  regions.Problems
}

// check compares each patched overlay with its unpatched version, finds patches that match nothing, and returns all problems.
func (a *additions) check() error {
	var dirs []string
	for _, o := range a.Rendering.Overlays {
		if len(a.Topology.AdditionsOf(o.Cluster)) > 0 && a.Desired[o.Cluster] != nil {
			dirs = append(dirs, o.Dir)
		}
	}
	if len(dirs) == 0 {
		return a.read.placed(a.found)
	}
	plain, err := a.render(a.Topology.WithAdditions("", nil))
	if err != nil {
		return err
	}
	for _, before := range build.All(plain.Files, dirs) {
		i := slices.IndexFunc(a.Rendering.Overlays, func(o kustomize.Overlay) bool { return o.Dir == before.Dir })
		cluster, _ := a.Topology.ClusterByName(a.Rendering.Overlays[i].Cluster)
		if kustomize.CheckKept(a.Topology, a.Profile, cluster, before.Objects, a.Desired[cluster.Name]) != nil {
			a.blame(cluster.Name)
		}
	}
	if len(a.found) == 0 {
		a.found = kustomize.CheckTargets(a.Topology, a.Desired)
	}
	return a.read.placed(a.found)
}

// blame applies a cluster's additions one at a time to find those that break its overlay, and reports each once for all clusters. It
// returns false if it finds none, for example because the unpatched overlay is already invalid.
func (a *additions) blame(cluster string) bool {
	all := a.Topology.AdditionsOf(cluster)
	if slices.ContainsFunc(all, func(one regions.Addition) bool { return a.blamed[one.Path] }) {
		return true // most likely the same fault
	}
	if len(all) == 0 {
		return false
	}
	before, err := a.try(cluster, nil, nil)
	if err != nil {
		return false
	}
	var good []regions.Addition
	for _, one := range all {
		if _, err := a.try(cluster, append(slices.Clip(good), one), before); err != nil {
			a.note(one, err)
			continue
		}
		good = append(good, one)
	}
	return len(good) < len(all)
}

func (a *additions) note(one regions.Addition, err error) {
	a.blamed[one.Path] = true
	p := regions.Problem{
		Severity: regions.SeverityError, Code: regions.CodeInvalidPatch, Path: one.Path,
	}
	if one.Component != "" {
		p.Code = regions.CodeInvalidComponent
	}
	for _, message := range messages(err) {
		p.Message = strings.ReplaceAll(message, "spec.base", one.Path)
		a.found = append(a.found, p)
	}
}

// try builds and checks a cluster's overlay with a subset of its additions. before holds the unpatched objects, or nil if they are not
// built yet.
func (a *additions) try(cluster string, some []regions.Addition, before []map[string]any) ([]map[string]any, error) {
	overlay, built, err := a.buildWith(cluster, some)
	if err != nil {
		return nil, err
	}
	objects, err := a.checked(overlay, built)
	if err != nil || before == nil {
		return objects, err
	}
	c, _ := a.Topology.ClusterByName(cluster)
	return objects, kustomize.CheckKept(a.Topology, a.Profile, c, before, objects)
}

// buildWith builds a cluster's overlay with a subset of its additions.
func (d *Deployment) buildWith(cluster string, some []regions.Addition) (kustomize.Overlay, build.Built, error) {
	rendering, err := d.render(d.Topology.WithAdditions(cluster, some))
	if err != nil {
		return kustomize.Overlay{}, build.Built{}, err
	}
	overlay := rendering.Overlays[slices.IndexFunc(rendering.Overlays, func(o kustomize.Overlay) bool { return o.Cluster == cluster })]
	return overlay, build.All(rendering.Files, []string{overlay.Dir})[0], nil
}

func messages(err error) []string {
	several, ok := errors.AsType[*multierror.Error](err)
	if !ok {
		return []string{err.Error()}
	}
	var out []string
	for _, one := range several.Errors {
		out = append(out, messages(one)...)
	}
	return out
}
