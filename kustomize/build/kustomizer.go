package build

import (
	"cmp"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"unsafe" // for go:linkname, and for values of internal types

	"sigs.k8s.io/kustomize/api/builtins" //nolint:staticcheck // deprecated for lack of a stable API; krusty sets its label with it
	"sigs.k8s.io/kustomize/api/ifc"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/provenance"
	"sigs.k8s.io/kustomize/api/provider"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/openapi"
)

// kustomize's public API, krusty, always creates a loader that fetches URLs with http.DefaultTransport and repositories with git. No
// option disables that (kubernetes-sigs/kustomize#2715), and replacing the transport or PATH would affect the whole process. This file
// therefore reimplements krusty.Kustomizer.Run with an in-memory loader, and reaches the internal functions with go:linkname.

//go:linkname newPlugins sigs.k8s.io/kustomize/api/internal/plugins/loader.NewLoader
func newPlugins(config *types.PluginConfig, factory *resmap.Factory, files filesys.FileSystem) unsafe.Pointer

//go:linkname newTarget sigs.k8s.io/kustomize/api/internal/target.NewKustTarget
func newTarget(files ifc.Loader, validator ifc.Validator, factory *resmap.Factory, plugins unsafe.Pointer) unsafe.Pointer

//go:linkname loadTarget sigs.k8s.io/kustomize/api/internal/target.(*KustTarget).Load
func loadTarget(target unsafe.Pointer) error

//go:linkname kustomizationOf sigs.k8s.io/kustomize/api/internal/target.(*KustTarget).Kustomization
func kustomizationOf(target unsafe.Pointer) types.Kustomization

//go:linkname accumulate sigs.k8s.io/kustomize/api/internal/target.(*KustTarget).MakeCustomizedResMap
func accumulate(target unsafe.Pointer) (resmap.ResMap, error)

//go:linkname applySortOrder sigs.k8s.io/kustomize/api/krusty.(*Kustomizer).applySortOrder
func applySortOrder(k *krusty.Kustomizer, objects resmap.ResMap, target unsafe.Pointer) error

const (
	kustomizeModule = "sigs.k8s.io/kustomize/api"
	// supportedKustomizeVersionPrefix identifies the versions that match the declarations above. A test verifies this, because the
	// compiler cannot.
	supportedKustomizeVersionPrefix = "v0.21."
)

// checkKustomizeVersion rejects a binary built with another kustomize version, whose linked functions may have other signatures.
func checkKustomizeVersion(info *debug.BuildInfo) error {
	for _, module := range info.Deps {
		if module.Path != kustomizeModule {
			continue
		}
		if module.Replace != nil {
			module = module.Replace
		}
		if !strings.HasPrefix(module.Version, supportedKustomizeVersionPrefix) {
			return fmt.Errorf("this binary was built with %s %s, and quorate cannot prevent that version from fetching remote "+
				"resources. Rebuild with version %sx in go.mod", module.Path, module.Version, supportedKustomizeVersionPrefix)
		}
	}
	return nil
}

// buildResMap is the offline equivalent of krusty.Kustomizer.Run.
func buildResMap(files filesys.FileSystem, dir string, loads *loadLog) (_ resmap.ResMap, err error) {
	if info, known := debug.ReadBuildInfo(); known {
		if err := checkKustomizeVersion(info); err != nil {
			return nil, err
		}
	}
	loader, err := newOfflineLoader(files, dir, loads)
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(loads.err, err) }()
	deps := provider.NewDepProvider()
	factory := resmap.NewFactory(deps.GetResourceFactory())
	// Allow only built-in plugins, and no Helm.
	target := newTarget(loader, deps.GetFieldValidator(), factory, newPlugins(types.DisabledPluginConfig(), factory, files))
	if err := loadTarget(target); err != nil {
		return nil, err
	}
	k := kustomizationOf(target)
	var schema []byte
	if file, hasSchema := k.OpenAPI["path"]; hasSchema {
		if schema, err = loader.Load(file); err != nil {
			return nil, err
		}
	}
	if err := openapi.SetSchema(k.OpenAPI, schema, true); err != nil {
		return nil, err
	}
	objects, err := accumulate(target)
	if err != nil && strings.Contains(err.Error(), "--enable-helm") { // a kustomize flag that quorate does not have
		return nil, errors.New("a kustomization uses a Helm chart, but quorate does not run Helm. Render the chart with `helm " +
			"template`, and list the output file under \"resources\" instead")
	}
	if err != nil {
		return nil, err
	}
	// Match kubectl without --reorder: legacy order, unless the kustomization sets sortOptions.
	order := krusty.MakeKustomizer(&krusty.Options{Reorder: krusty.ReorderOptionUnspecified})
	if err := applySortOrder(order, objects, target); err != nil {
		return nil, err
	}
	return objects, removeBuildAnnotations(objects, k.BuildMetadata)
}

// removeBuildAnnotations removes kustomize's internal annotations, except those that buildMetadata requests.
func removeBuildAnnotations(objects resmap.ResMap, wanted []string) error {
	wants := func(option string) bool { return slices.Contains(wanted, option) }
	if wants(types.ManagedByLabelOption) {
		label := builtins.LabelTransformerPlugin{
			Labels:     map[string]string{konfig.ManagedbyLabelKey: "kustomize-" + provenance.GetProvenance().Semver()},
			FieldSpecs: []types.FieldSpec{{Path: "metadata/labels", CreateIfNotPresent: true}},
		}
		if err := label.Transform(objects); err != nil {
			return err
		}
	}
	objects.RemoveBuildAnnotations()
	if !wants(types.OriginAnnotations) {
		if err := objects.RemoveOriginAnnotations(); err != nil {
			return fmt.Errorf("cannot remove kustomize's origin annotations: %w", err)
		}
	}
	if !wants(types.TransformerAnnotations) {
		if err := objects.RemoveTransformerAnnotations(); err != nil {
			return fmt.Errorf("cannot remove kustomize's transformer annotations: %w", err)
		}
	}
	return nil
}
