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
)

// kinds has the API groups that database manifests usually use.
var kinds = sync.OnceValue(func() *runtime.Scheme { //nolint:gochecknoglobals // made once, never changed
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, policyv1.AddToScheme} {
		if err := add(scheme); err != nil {
			panic(err) // duplicate type name in k8s.io/api
		}
	}
	return scheme
})

// checkVersions reports built-in kinds with an API version that is not served, such as apps/v1beta1.
func checkVersions(objects []map[string]any) []error {
	var errs []error
	for _, o := range objects {
		version, _ := o["apiVersion"].(string)
		kind, _ := o["kind"].(string)
		if !regions.IsKind(o, kind) || kinds().Recognizes(schema.FromAPIVersionAndKind(version, kind)) {
			continue
		}
		for _, group := range kinds().PrioritizedVersionsAllGroups() {
			if kinds().Recognizes(group.WithKind(kind)) {
				errs = append(errs, fmt.Errorf("%s %s has apiVersion %s, which Kubernetes does not serve for this kind: use %s", kind,
					nameOf(o), version, group))
				break
			}
		}
	}
	return errs
}

// checkTypes reports values that the API server would reject for their type, such as a number in an environment variable, before any
// cluster is partially applied.
func checkTypes(objects []map[string]any) []error {
	var errs []error
	for _, o := range objects {
		version, _ := o["apiVersion"].(string)
		kind, _ := o["kind"].(string)
		typed, err := kinds().New(schema.FromAPIVersionAndKind(version, kind))
		if err != nil {
			continue
		}
		if err := explainType(o, typed); err != nil {
			errs = append(errs, fmt.Errorf("%s %s: %w", kind, nameOf(o), err))
		}
	}
	return errs
}

// explainType returns an error that locates a value of the wrong type, or nil.
func explainType(object map[string]any, typed any) error {
	encoded, err := json.Marshal(object)
	if err != nil {
		return err
	}
	err = json.Unmarshal(encoded, typed)
	if place, name, value := badQuantity(object); errors.Is(err, resource.ErrFormatWrong) && place != "" {
		return fmt.Errorf("%s: %q is not a valid Kubernetes quantity: %s", place, value, regions.QuantityHint(name, value))
	}
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	place, is := wrong.Field, wrong.Value
	takesText := wrong.Type.Kind() == reflect.String
	if keys, value := noText(field(object, strings.Split(place, ".")...)); takesText && len(keys) > 1 {
		return fmt.Errorf("%s: the values of %s must be strings: quote them", place, strings.Join(keys, ", "))
	} else if takesText && len(keys) == 1 {
		place, is = place+"."+keys[0], kindOf(value)
	}
	words := map[string]string{"number": "a number", "bool": "a boolean", "string": "a string", "array": "a list", "object": "a mapping"}
	said := cmp.Or(words[is], is)
	switch {
	case takesText && (is == "array" || is == "object"):
		return fmt.Errorf("%s is %s, but must be a string", place, said)
	case takesText:
		return fmt.Errorf("%s is %s, but must be a string: quote it", place, said)
	case is == "string":
		return fmt.Errorf("%s must not be a string: write a number or boolean without quotes", place)
	}
	return fmt.Errorf("%s is %s, which is the wrong type for this field", place, said)
}

// badQuantity locates the first unparsable resource quantity, which the decoder's error does not do.
func badQuantity(object map[string]any) (place, name, value string) {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		switch part := object[key].(type) {
		case string:
			amount := slices.Contains([]string{"cpu", "memory", "storage", "ephemeral-storage", "sizeLimit"}, key)
			if _, err := resource.ParseQuantity(part); amount && err != nil {
				return key, key, part
			}
		case map[string]any:
			place, name, value = badQuantity(part)
		case []any:
			for _, element := range part {
				if m, ok := element.(map[string]any); ok && place == "" {
					place, name, value = badQuantity(m)
				}
			}
		}
		if place != "" {
			return key + "." + place, name, value
		}
	}
	return "", "", ""
}

// noText returns the keys with non-string values and the first such value. The decoder's error names only the mapping.
func noText(mapping any) (keys []string, first any) {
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

func kindOf(value any) string {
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

// checkUnits reports quantities that Kubernetes accepts but that no replica can start with.
func checkUnits(objects []map[string]any) []error {
	var errs []error
	for _, o := range objects {
		if !regions.IsKind(o, "StatefulSet") {
			continue
		}
		for _, c := range containers(o) {
			for _, list := range []string{"requests", "limits"} {
				errs = append(errs, wrongUnits(fmt.Sprintf("StatefulSet %s, container %s, %s", nameOf(o), c["name"], list),
					field(c, "resources", list))...)
			}
		}
		spec, _ := o["spec"].(map[string]any)
		for _, c := range listOf(spec, "volumeClaimTemplates") {
			errs = append(errs, wrongUnits(fmt.Sprintf("StatefulSet %s, volume %s", nameOf(o), nameOf(c)),
				field(c, "spec", "resources", "requests"))...)
		}
	}
	return errs
}

func wrongUnits(place string, resources any) []error {
	values, _ := resources.(map[string]any)
	var errs []error
	for _, name := range []string{"cpu", "memory", "ephemeral-storage", "storage"} {
		if value, ok := values[name]; ok {
			if problem, hint := regions.WrongUnit(name, fmt.Sprint(value)); problem != "" {
				errs = append(errs, fmt.Errorf("%s: %s: %s", place, problem, hint))
			}
		}
	}
	return errs
}
