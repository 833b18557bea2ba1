package kustomize

import (
	"bytes"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Namespaces and StatefulSets are protected with JSON patches, because a strategic merge patch would also merge duplicate entries in the
// pod template. kustomize creates metadata.annotations before it applies one.

const protectedKinds = "Namespace|StatefulSet"

// addDeletionProtection adds each annotation of [regions.DeletionProtection] to the objects on which no earlier layer has set it.
func (r Rendering) addDeletionProtection(t *regions.Topology) error {
	var entries []patchEntry
	for _, key := range []string{regions.ArgoCDSyncOptions, regions.FluxPrune} {
		target := regions.PatchTarget{Kind: protectedKinds, AnnotationSelector: "!" + key}
		entries = append(entries, annotationPatch(target, key, regions.DeletionProtection()[key]))
	}
	for _, o := range r.protectedOverlays(t) {
		if err := r.appendPatches(o, entries...); err != nil {
			return err
		}
	}
	return nil
}

func (r Rendering) protectedOverlays(t *regions.Topology) []Overlay {
	return lists.Filter(r.Overlays, func(o Overlay) bool { return t.InstalledIn(o.Cluster, regions.SettingDeletionProtection) == "" })
}

// MaySetSyncOptions reports whether a base, component or patch mentions Argo CD's sync options, so that [Rendering.CompleteSyncOptions]
// is needed.
func (r Rendering) MaySetSyncOptions(t *regions.Topology) bool {
	mentions := 0
	for _, data := range r.Files {
		mentions += bytes.Count(data, []byte("sync-options"))
	}
	return mentions > 2*len(r.protectedOverlays(t)) // the selector and the path of addDeletionProtection
}

// CompleteSyncOptions adds Delete=false and Prune=false to the user's own sync options, unless they set that option. built has each
// cluster's objects as built before this call.
func (r Rendering) CompleteSyncOptions(t *regions.Topology, built map[string][]map[string]any) error {
	for _, o := range r.protectedOverlays(t) {
		for _, object := range built[o.Cluster] {
			kind, _ := object["kind"].(string)
			options, _ := nestedField(object, "metadata", "annotations", regions.ArgoCDSyncOptions).(string)
			complete := withDefaultSyncOptions(options)
			if complete == options || !slices.Contains(strings.Split(protectedKinds, "|"), kind) {
				continue
			}
			target := regions.PatchTarget{Kind: kind}
			if kind != "Namespace" { // which kustomize renames after the patches
				target.Name = regexp.QuoteMeta(objectName(object))
			}
			if err := r.appendPatches(o, annotationPatch(target, regions.ArgoCDSyncOptions, complete)); err != nil {
				return err
			}
		}
	}
	return nil
}

func withDefaultSyncOptions(options string) string {
	for option := range strings.SplitSeq(regions.DeletionProtection()[regions.ArgoCDSyncOptions], ",") {
		if name, _, _ := strings.Cut(option, "="); !strings.Contains(","+strings.ReplaceAll(options, " ", ""), ","+name+"=") {
			options = strings.TrimPrefix(options+","+option, ",")
		}
	}
	return options
}

func annotationPatch(target regions.PatchTarget, key, value string) patchEntry {
	pointer := path.Join("/metadata/annotations", strings.ReplaceAll(key, "/", "~1"))
	return patchEntry{Target: &target, Patch: fmt.Sprintf(`[{"op": "add", "path": %q, "value": %q}]`, pointer, value)}
}
