package kustomize

import (
	"errors"
	"fmt"
	"strings"

	"github.com/distribution/reference"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// checkWorkloads reports built-in workloads that the API server would reject, and invalid images. Custom resources are skipped. A test in
// package kube verifies these rules against a real API server.
func checkWorkloads(objects []map[string]any) []error {
	var errs []error
	for _, o := range objects {
		if o["sops"] != nil {
			errs = append(errs, fmt.Errorf("%s %s is encrypted with SOPS, which quorate does not decrypt. Remove the object from "+
				"spec.base and create it in each cluster separately. Your manifests can still reference it by name", o["kind"],
				objectName(o)))
		}
		for _, err := range checkWorkload(o) {
			if err != nil {
				errs = append(errs, fmt.Errorf("%s %s: %w", o["kind"], objectName(o), err))
			}
		}
	}
	return errs
}

func checkWorkload(object map[string]any) []error {
	spec, _ := object["spec"].(map[string]any)
	template, _ := spec["template"].(map[string]any)
	var errs []error
	switch {
	case object["apiVersion"] == "apps/v1" && template != nil:
		errs = append(errs, checkSelector(spec, template), checkRestartPolicy(template))
	case object["apiVersion"] == "batch/v1" && object["kind"] == "CronJob":
		template, _ = nestedField(spec, "jobTemplate", "spec", "template").(map[string]any)
		schedule, _ := spec["schedule"].(string)
		errs = append(errs, regions.ValidateCronSchedule(schedule))
	case object["apiVersion"] != "batch/v1":
		return nil
	}
	return append(errs, checkContainers(template, objectList(spec, "volumeClaimTemplates"))...)
}

// checkSelector requires an explicit selector that matches the pod labels; apps/v1 does not default it.
func checkSelector(spec, template map[string]any) error {
	var selector metav1.LabelSelector
	var pods metav1.ObjectMeta
	rawSelector, _ := spec["selector"].(map[string]any)
	meta, _ := template["metadata"].(map[string]any)
	if runtime.DefaultUnstructuredConverter.FromUnstructured(rawSelector, &selector) != nil ||
		runtime.DefaultUnstructuredConverter.FromUnstructured(meta, &pods) != nil {
		return nil // checkFieldTypes reports this
	}
	if len(selector.MatchLabels)+len(selector.MatchExpressions) == 0 {
		return errors.New("spec.selector is required: add selector: {matchLabels: …} with the labels of the pod template")
	}
	parsed, err := metav1.LabelSelectorAsSelector(&selector)
	if err != nil {
		return fmt.Errorf("spec.selector is invalid: %w", err)
	}
	if !parsed.Matches(labels.Set(pods.Labels)) {
		return fmt.Errorf("spec.selector (%s) does not match the pod template labels (%s). Correct the selector or the labels", parsed,
			labels.Set(pods.Labels))
	}
	return nil
}

func checkRestartPolicy(template map[string]any) error {
	if policy := nestedField(template, "spec", "restartPolicy"); policy != nil && policy != "Always" {
		return fmt.Errorf("restartPolicy %v is not allowed in the pod template of this kind: remove the field", policy)
	}
	return nil
}

// checkContainers validates the containers of a pod template. pvcs are the StatefulSet's volumeClaimTemplates.
func checkContainers(template map[string]any, pvcs []map[string]any) []error {
	pod, _ := template["spec"].(map[string]any)
	volumes, seen := map[any]bool{}, map[any]bool{}
	for _, v := range objectList(pod, "volumes") {
		volumes[v["name"]] = true
	}
	for _, c := range pvcs {
		volumes[objectName(c)] = true
	}
	var errs []error
	for _, container := range append(objectList(pod, "initContainers"), objectList(pod, "containers")...) {
		name := container["name"]
		if seen[name] {
			errs = append(errs, fmt.Errorf("duplicate container name %v: rename one of the containers", name))
		}
		seen[name] = true
		for _, mount := range objectList(container, "volumeMounts") {
			if !volumes[mount["name"]] {
				errs = append(errs, fmt.Errorf("container \"%v\" mounts volume \"%v\", which the pod template does not define: add the "+
					"volume, or correct the name", name, mount["name"]))
			}
		}
		errs = append(errs, checkImageReference(name, container["image"]), checkUnicodeDashes(name, container))
	}
	return errs
}

// checkUnicodeDashes reports a flag that starts with a typographic dash, which the program would treat as a positional argument.
func checkUnicodeDashes(name any, container map[string]any) error {
	for _, key := range []string{"command", "args"} {
		words, _ := container[key].([]any)
		for _, word := range words {
			text, _ := word.(string)
			if flag := strings.TrimLeft(text, "\u2010\u2011\u2012\u2013\u2014\u2212"); flag != text && flag != "" {
				return fmt.Errorf("container %v has the argument %q, which starts with a Unicode dash instead of ASCII hyphens: use "+
					"--%s", name, text, strings.TrimLeft(flag, "-"))
			}
		}
	}
	return nil
}

// objectList returns the mappings in the list at key.
func objectList(object map[string]any, key string) []map[string]any {
	list, _ := object[key].([]any)
	var out []map[string]any
	for _, element := range list {
		if m, ok := element.(map[string]any); ok {
			out = append(out, m)
		}
	}
	return out
}

// checkImageReference reports an image that would fail with InvalidImageName.
func checkImageReference(container, image any) error {
	name, _ := image.(string)
	if name == "" {
		return fmt.Errorf("container %v has no image: set the image field", container)
	}
	if strings.TrimSpace(name) == "" {
		return nil // set by a controller, such as an OpenShift image trigger
	}
	if _, err := reference.ParseNormalizedNamed(name); err != nil {
		if unexpanded := load.DescribePlaceholder(name); unexpanded != "" {
			return fmt.Errorf("container %v has an invalid image reference %q: %s, and quorate does not substitute variables. Write the "+
				"literal image name, or substitute the variable when you generate spec.base", container, name, unexpanded)
		}
		return fmt.Errorf("container %v has an invalid image reference %q: %w", container, name, err)
	}
	return nil
}
