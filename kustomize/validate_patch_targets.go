package kustomize

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// CheckPatchTargets reports patches whose target matches no object in any cluster, which kustomize silently ignores. built has each
// cluster's objects, with all additions applied.
func CheckPatchTargets(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	found, order := map[string]bool{}, []regions.Customization(nil)
	for _, c := range t.OrderedClusters() {
		for _, a := range t.CustomizationsOf(c.Name) {
			if _, known := found[a.Path]; !known && a.Patch.Target != nil {
				found[a.Path] = strings.Contains(a.Patch.Patch, "$patch: delete") // the matched object was deleted
				order = append(order, a)
			}
			for _, o := range built[c.Name] {
				if a.Patch.Target != nil && !found[a.Path] && targetMatchesObject(*a.Patch.Target, o) {
					found[a.Path] = true
				}
			}
		}
	}
	var problems regions.Problems
	for _, a := range order {
		if !found[a.Path] {
			problems = append(problems, regions.Problem{
				Severity: regions.SeverityError, Code: load.CodeInvalidPatch, Path: a.Path + ".target",
				Message: "the target matches no object in any cluster, so the patch has no effect",
				Hint:    unmatchedTargetHint(t, *a.Patch.Target) + "available objects: " + describeObjects(built),
			})
		}
	}
	return problems
}

func unmatchedTargetHint(t *regions.Topology, target regions.PatchTarget) string {
	if target.Kind != "Secret" || len(t.Spec.Roles) == 0 {
		return ""
	}
	return "no overlay has the connection Secrets; to annotate one, set spec.roles[].secretAnnotations; "
}

// describeObjects lists the distinct kinds and names in all clusters.
func describeObjects(built map[string][]map[string]any) string {
	var names []string
	for _, objects := range built {
		for _, o := range objects {
			names = append(names, fmt.Sprintf("%v %s", o["kind"], objectName(o)))
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// targetMatchesObject mirrors kustomize's matching (sigs.k8s.io/kustomize/api/types, SelectorRegex). It ignores the namespace, which is
// set after patching.
func targetMatchesObject(target regions.PatchTarget, o map[string]any) bool {
	apiVersion, _ := o["apiVersion"].(string)
	group, version, grouped := strings.Cut(apiVersion, "/")
	if !grouped {
		group, version = "", apiVersion
	}
	kind, _ := o["kind"].(string)
	for _, f := range [][2]string{{target.Group, group}, {target.Version, version}, {target.Kind, kind}, {target.Name, objectName(o)}} {
		if f[0] == "" {
			continue
		}
		if pattern, err := regexp.Compile("^(?:" + f[0] + ")$"); err != nil || !pattern.MatchString(f[1]) {
			return false
		}
	}
	return selectorMatchesMetadata(target.LabelSelector, o, "labels") && selectorMatchesMetadata(target.AnnotationSelector, o,
		"annotations")
}

func selectorMatchesMetadata(selector string, o map[string]any, metadataField string) bool {
	parsed, err := labels.Parse(selector)
	labelSet := labels.Set{}
	values, _ := nestedField(o, "metadata", metadataField).(map[string]any)
	for name, value := range values {
		labelSet[name], _ = value.(string)
	}
	return err == nil && parsed.Matches(labelSet)
}
