package kustomize

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// builtinScheme has the API groups that database manifests usually use.
var builtinScheme = sync.OnceValue(func() *runtime.Scheme { //nolint:gochecknoglobals // built once, never changed
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, policyv1.AddToScheme} {
		if err := add(scheme); err != nil {
			panic(err) // duplicate type name in k8s.io/api
		}
	}
	return scheme
})

// checkAPIVersions reports built-in kinds with an API version that is not served, such as apps/v1beta1.
func checkAPIVersions(objects []map[string]any) []error {
	var errs []error
	for _, o := range objects {
		version, _ := o["apiVersion"].(string)
		kind, _ := o["kind"].(string)
		if !regions.IsKind(o, kind) || builtinScheme().Recognizes(schema.FromAPIVersionAndKind(version, kind)) {
			continue
		}
		for _, group := range builtinScheme().PrioritizedVersionsAllGroups() {
			if builtinScheme().Recognizes(group.WithKind(kind)) {
				errs = append(errs, fmt.Errorf("%s %s has apiVersion %s, which Kubernetes does not serve for this kind: use %s", kind,
					objectName(o), version, group))
				break
			}
		}
	}
	return errs
}

// checkFieldTypes reports values that the API server would reject for their type, such as a number in an environment variable, before any
// cluster is partially applied.
func checkFieldTypes(objects []map[string]any) []error {
	var errs []error
	for _, o := range objects {
		version, _ := o["apiVersion"].(string)
		kind, _ := o["kind"].(string)
		typed, err := builtinScheme().New(schema.FromAPIVersionAndKind(version, kind))
		if err != nil {
			continue
		}
		if err := explainTypeMismatch(withoutFileContents(o), typed); err != nil {
			errs = append(errs, fmt.Errorf("%s %s: %w", kind, objectName(o), err))
		}
	}
	return errs
}

// withoutFileContents omits the strings in a ConfigMap's data, which can be large and have the right type.
func withoutFileContents(object map[string]any) map[string]any {
	data, hasData := object["data"].(map[string]any)
	if !hasData || !regions.IsKind(object, "ConfigMap") {
		return object
	}
	object, data = maps.Clone(object), maps.Clone(data)
	maps.DeleteFunc(data, func(_ string, value any) bool {
		_, isString := value.(string)
		return isString
	})
	object["data"] = data
	return object
}

// explainTypeMismatch returns an error that locates a value of the wrong type, or nil.
func explainTypeMismatch(object map[string]any, typed any) error {
	encoded, err := json.Marshal(object)
	if err != nil {
		return err
	}
	err = json.Unmarshal(encoded, typed)
	if fieldPath, name, value := findInvalidQuantity(object); errors.Is(err, resource.ErrFormatWrong) && fieldPath != "" {
		return fmt.Errorf("%s: %q is not a valid Kubernetes quantity: %s", fieldPath, value, load.QuantityHint(name, value))
	}
	typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	fieldPath, actualType := typeErr.Field, typeErr.Value
	wantsString := typeErr.Type.Kind() == reflect.String
	if keys, value := findNonStringValues(nestedField(object, strings.Split(fieldPath, ".")...)); wantsString && len(keys) > 1 {
		return fmt.Errorf("%s: the values of %s must be strings: quote them", fieldPath, strings.Join(keys, ", "))
	} else if wantsString && len(keys) == 1 {
		fieldPath, actualType = fieldPath+"."+keys[0], jsonTypeName(value)
	}
	words := map[string]string{"number": "a number", "bool": "a boolean", "string": "a string", "array": "a list", "object": "a mapping"}
	description := cmp.Or(words[actualType], actualType)
	switch {
	case wantsString && (actualType == "array" || actualType == "object"):
		return fmt.Errorf("%s is %s, but must be a string", fieldPath, description)
	case wantsString:
		return fmt.Errorf("%s is %s, but must be a string: quote it", fieldPath, description)
	case actualType == "string":
		return fmt.Errorf("%s must not be a string: write a number or boolean without quotes", fieldPath)
	}
	return fmt.Errorf("%s is %s, which is the wrong type for this field", fieldPath, description)
}

// findInvalidQuantity locates the first unparsable resource quantity, which the decoder's error does not do.
func findInvalidQuantity(object map[string]any) (fieldPath, name, value string) {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		switch part := object[key].(type) {
		case string:
			isQuantity := slices.Contains([]string{"cpu", "memory", "storage", "ephemeral-storage", "sizeLimit"}, key)
			if _, err := resource.ParseQuantity(part); isQuantity && err != nil {
				return key, key, part
			}
		case map[string]any:
			fieldPath, name, value = findInvalidQuantity(part)
		case []any:
			for _, element := range part {
				if m, ok := element.(map[string]any); ok && fieldPath == "" {
					fieldPath, name, value = findInvalidQuantity(m)
				}
			}
		}
		if fieldPath != "" {
			return key + "." + fieldPath, name, value
		}
	}
	return "", "", ""
}

// findNonStringValues returns the keys with non-string values and the first such value. The decoder's error names only the mapping.
func findNonStringValues(mapping any) (keys []string, first any) {
	values, _ := mapping.(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if _, ok := values[key].(string); ok || values[key] == nil {
			continue
		}
		if keys = append(keys, key); len(keys) == 1 {
			first = values[key]
		}
	}
	return keys, first
}

func jsonTypeName(value any) string {
	switch value.(type) {
	case bool:
		return "bool"
	case []any:
		return "array"
	case map[string]any:
		return "object"
	}
	return "number"
}

// checkResourceUnits reports quantities that Kubernetes accepts but that no replica can start with.
func checkResourceUnits(objects []map[string]any) []error {
	var errs []error
	for _, o := range objects {
		if !regions.IsKind(o, "StatefulSet") {
			continue
		}
		for _, c := range podContainers(o) {
			for _, list := range []string{"requests", "limits"} {
				errs = append(errs, checkQuantityUnits(fmt.Sprintf("StatefulSet %s, container %s, %s", objectName(o), c["name"], list),
					nestedField(c, "resources", list))...)
			}
		}
		spec, _ := o["spec"].(map[string]any)
		for _, c := range objectList(spec, "volumeClaimTemplates") {
			errs = append(errs, checkQuantityUnits(fmt.Sprintf("StatefulSet %s, volume %s", objectName(o), objectName(c)),
				nestedField(c, "spec", "resources", "requests"))...)
		}
	}
	return errs
}

func checkQuantityUnits(fieldPath string, resources any) []error {
	values, _ := resources.(map[string]any)
	var errs []error
	for _, name := range []string{"cpu", "memory", "ephemeral-storage", "storage"} {
		if value, ok := values[name]; ok {
			if problem, hint := load.ExplainWrongUnit(name, fmt.Sprint(value)); problem != "" {
				errs = append(errs, fmt.Errorf("%s: %s: %s", fieldPath, problem, hint))
			}
		}
	}
	return errs
}
