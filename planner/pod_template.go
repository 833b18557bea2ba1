package planner

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

func podTemplate(sts map[string]any) map[string]any {
	template, _ := specOf(sts)["template"].(map[string]any)
	return template
}

// findMatchingRevision finds the newest revision with an equal template, which the controller reuses (getStatefulSetRevisions in
// stateful_set_control.go). A rollback therefore restarts only the pods on another revision.
func findMatchingRevision(revisions []regions.Revision, template map[string]any) string {
	name, number := "", int64(-1)
	template = regions.CanonicalQuantities(normalizeTemplate(template))
	for _, r := range revisions {
		if r.Number > number && equalJSON(regions.CanonicalQuantities(normalizeTemplate(r.Template)), template) {
			name, number = r.Name, r.Number
		}
	}
	return name
}

// normalizeTemplate removes the $patch key that a ControllerRevision adds, and the always-null creationTimestamp.
func normalizeTemplate(template map[string]any) map[string]any {
	out := map[string]any{}
	for k, v := range template {
		if k == "$patch" {
			continue
		}
		if metadata, ok := v.(map[string]any); ok && k == "metadata" {
			v = withoutNulls(metadata)
		}
		out[k] = v
	}
	return out
}

func withoutNulls(m map[string]any) map[string]any {
	out := map[string]any{}
	for k, v := range m {
		if v != nil {
			out[k] = v
		}
	}
	return out
}

// describeTemplateChange summarises a template diff. If the image changes it names only that, because most updates are about the image.
func describeTemplateChange(fields []FieldChange) string {
	for _, f := range fields {
		if strings.HasSuffix(f.Path, ".image") {
			return describeImageChange(f.Before, f.After)
		}
	}
	switch len(fields) {
	case 0:
		return ""
	case 1:
		return texts.SafeValue(fields[0].Path) + " changes"
	case 2:
		return texts.SafeValue(fields[0].Path) + ", " + texts.SafeValue(fields[1].Path) + " change"
	}
	return fmt.Sprintf("%s and %d more fields change", texts.SafeValue(fields[0].Path), len(fields)-1)
}

// describeImageChange shows only the tags, unless the repositories differ.
func describeImageChange(before, after any) string {
	old, _ := before.(string)
	wanted, _ := after.(string)
	old, wanted = texts.SafeValueDiff(profiles.ShortImages(old, wanted))
	return fmt.Sprintf("image %s → %s", old, wanted)
}

// ContainerImage returns the image of a container in a pod template. It is empty if there is no such container.
func ContainerImage(template map[string]any, container string) string {
	containers, _ := specOf(template)["containers"].([]any)
	for _, c := range containers {
		if c, _ := c.(map[string]any); c["name"] == container {
			image, _ := c["image"].(string)
			return image
		}
	}
	return ""
}

// ImageTagsDiffer compares only the tags, because an admission controller may rewrite a pod's image to a mirror. It is false if either
// image has a digest.
func ImageTagsDiffer(a, b string) bool {
	if a == "" || b == "" || strings.Contains(a, "@") || strings.Contains(b, "@") {
		return false
	}
	return profiles.ShortImage(a) != profiles.ShortImage(b)
}
