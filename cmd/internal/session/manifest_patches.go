package session

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	multierror "github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/confinedfs"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// invalidTopologyError returns the problems, with their line numbers, as an error, or nil if there are none.
func (d TopologyFile) invalidTopologyError(problems regions.Problems) error {
	if len(problems) == 0 {
		return nil
	}
	return InvalidTopologyError{d.File, d.withLineNumbers(problems)}
}

func (d TopologyFile) withLineNumbers(problems regions.Problems) regions.Problems {
	for i := range problems {
		problems[i].Line = load.LineOfPath(d.Data, d.File, problems[i].Path)
	}
	return problems
}

// addReferencedFiles adds the component and patch files, whose paths are relative to the topology file.
func (d TopologyFile) addReferencedFiles(r *kustomize.Rendering, t *regions.Topology, allowedDirs []string) error {
	referencesFiles := func(o kustomize.Overlay) bool {
		return slices.ContainsFunc(t.CustomizationsOf(o.Cluster), func(a regions.Customization) bool {
			return a.Component+
				a.Patch.Path != ""
		})
	}
	if !slices.ContainsFunc(r.Overlays, referencesFiles) {
		return nil
	}
	root, dir, err := confinedfs.TopologyDirFS(d.File, allowedDirs)
	if err != nil {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s references component or patch files, but its directory \"%s\" %w",
			d.File,
			filepath.Dir(d.File), err)), "save the topology as a file next to its components and patches")
	}
	return d.invalidTopologyError(r.AddReferencedFiles(t, root, dir))
}

// patchChecker validates the effect of a topology's components and patches (its additions) on the overlays.
type patchChecker struct {
	*Deployment
	faultyPaths map[string]bool // topology paths of the entries that are already reported
	problems    regions.Problems
}

// checkPatchedOverlays compares each patched overlay with its unpatched version, finds patches that match nothing, and returns all
// problems.
func (a *patchChecker) checkPatchedOverlays() error {
	var dirs []string
	for _, o := range a.Rendering.Overlays {
		if len(a.Topology.CustomizationsOf(o.Cluster)) > 0 && a.Desired[o.Cluster] != nil {
			dirs = append(dirs, o.Dir)
		}
	}
	if len(dirs) == 0 {
		return a.problemsAsError()
	}
	plain, err := a.render(a.Topology.WithCustomizations("", nil))
	if err != nil {
		return err
	}
	for _, before := range build.AllObjects(plain.Files, dirs) {
		i := slices.IndexFunc(a.Rendering.Overlays, func(o kustomize.Overlay) bool { return o.Dir == before.Dir })
		cluster, _ := a.Topology.ClusterByName(a.Rendering.Overlays[i].Cluster)
		if kustomize.CheckProtectedFields(a.Topology, a.Profile, cluster, before.Objects, a.Desired[cluster.Name]) != nil {
			a.findFaultyPatches(cluster.Name)
		}
	}
	if len(a.problems) == 0 {
		a.problems = kustomize.CheckPatchTargets(a.Topology, a.Desired)
	}
	return a.problemsAsError()
}

func (a *patchChecker) problemsAsError() error {
	if len(a.problems) > 0 && a.buildsWithStaticMembership() {
		a.problems[0].Hint = "`membership` now defaults to dynamic, which moves the entries of `command` and `env`. Correct the patch, " +
			"or set `membership: static`, with which it works"
	}
	return a.topologyFile.invalidTopologyError(a.problems)
}

func (a *patchChecker) buildsWithStaticMembership() bool {
	if !a.Topology.UsesPodDefault(regions.SettingMembership) {
		return false
	}
	_, err := a.withInstalledValues(regions.InstalledValues{regions.SettingMembership: regions.MembershipStatic})
	return err == nil
}

// findFaultyPatches applies a cluster's additions one at a time to find those that break its overlay, and reports each once for all
// clusters. It returns false if it finds none, for example because the unpatched overlay is already invalid.
func (a *patchChecker) findFaultyPatches(cluster string) bool {
	all := a.Topology.CustomizationsOf(cluster)
	if slices.ContainsFunc(all, func(addition regions.Customization) bool { return a.faultyPaths[addition.Path] }) {
		return true // most likely the same fault
	}
	if len(all) == 0 {
		return false
	}
	before, err := a.buildAndValidate(cluster, nil, nil)
	if err != nil {
		return false
	}
	var good []regions.Customization
	patched := before
	for _, addition := range all {
		objects, err := a.buildAndValidate(cluster, append(slices.Clip(good), addition), before)
		if err != nil {
			a.recordProblem(addition, a.explainFailure(cluster, addition, patched, err))
			continue
		}
		good, patched = append(good, addition), objects
	}
	return len(good) < len(all)
}

// jsonPatchErrorPattern matches the errors of gopkg.in/evanphx/json-patch.v4, and what remains of them after redaction.
var jsonPatchErrorPattern = regexp.MustCompile(`operation does not apply|testing value|error in \w+ for|Unexpected kind|` +
	`kustomize reported an error`)

// patchOperationError is a JSON patch that does not fit an object.
type patchOperationError struct{ message, hint string }

func (e patchOperationError) Error() string { return e.message }

// explainFailure replaces kustomize's error about a JSON patch. objects are the cluster's, without the addition.
func (a *patchChecker) explainFailure(cluster string, addition regions.Customization, objects []map[string]any, err error) error {
	if addition.Component != "" && strings.Contains(err.Error(), "namespace transformation produces ID conflict") {
		return patchOperationError{
			"cluster " + cluster + ": the component moves the objects of several namespaces, such as the schedules', into one",
			"remove the field namespace from its kustomization.yaml; its own objects are placed in the database's namespace anyway",
		}
	}
	for _, o := range a.Rendering.Overlays {
		if o.Cluster != cluster || !jsonPatchErrorPattern.MatchString(err.Error()) {
			continue
		}
		if message, hint := a.Rendering.ExplainPatchFailure(o, addition, objects); message != "" {
			return patchOperationError{"cluster " + cluster + ": " + message, hint}
		}
	}
	return err
}

func (a *patchChecker) recordProblem(addition regions.Customization, err error) {
	a.faultyPaths[addition.Path] = true
	p := regions.Problem{
		Severity: regions.SeverityError, Code: load.CodeInvalidPatch, Path: addition.Path,
	}
	if addition.Component != "" {
		p.Code = load.CodeInvalidComponent
	}
	if explained, ok := errors.AsType[patchOperationError](err); ok {
		p.Hint = explained.hint
	}
	for _, message := range FlattenErrorMessages(err) {
		p.Message = strings.ReplaceAll(message, "spec.base", addition.Path)
		a.problems = append(a.problems, p)
	}
}

// buildAndValidate builds and checks a cluster's overlay with a subset of its additions. before holds the unpatched objects, or nil if
// they are not built yet.
func (a *patchChecker) buildAndValidate(cluster string, subset []regions.Customization, before []map[string]any) ([]map[string]any, error) {
	overlay, built, err := a.buildOverlayWith(cluster, subset)
	if err != nil {
		return nil, err
	}
	objects, err := a.validateOverlay(overlay, built)
	if err != nil || before == nil {
		return objects, err
	}
	c, _ := a.Topology.ClusterByName(cluster)
	return objects, kustomize.CheckProtectedFields(a.Topology, a.Profile, c, before, objects)
}

// buildOverlayWith builds a cluster's overlay with a subset of its additions.
func (d *Deployment) buildOverlayWith(cluster string, subset []regions.Customization) (kustomize.Overlay, build.Built, error) {
	rendering, err := d.render(d.Topology.WithCustomizations(cluster, subset))
	if err != nil {
		return kustomize.Overlay{}, build.Built{}, err
	}
	overlay := rendering.Overlays[slices.IndexFunc(rendering.Overlays, func(o kustomize.Overlay) bool { return o.Cluster == cluster })]
	return overlay, build.AllObjects(rendering.Files, []string{overlay.Dir})[0], nil
}

// FlattenErrorMessages returns one message for each error in a multierror, including nested ones.
func FlattenErrorMessages(err error) []string {
	multi, ok := errors.AsType[*multierror.Error](err)
	if !ok {
		return []string{err.Error()}
	}
	return lists.FlatMap(multi.Errors, FlattenErrorMessages)
}
