package cli

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const featuresDir = "testdata/features"

// featureCatalog is features.yaml, which documents the keys.
type featureCatalog struct {
	Common      map[string]any
	Deployments map[string]map[string]any
	Exempt      map[string]string
	Unsupported []string
	Features    map[string]struct {
		Spec      map[string]any
		After     string
		Only      []string
		CannotAdd map[string]string
	}
}

func loadFeatureCatalog(t *testing.T) (c featureCatalog) {
	text, err := os.ReadFile(featuresDir + "/features.yaml")
	assert.NilError(t, err)
	assert.NilError(t, yaml.UnmarshalStrict(text, &c))
	return c
}

func (c featureCatalog) supports(deployment, feature string) bool {
	only := c.Features[feature].Only
	return only == nil || slices.Contains(only, deployment)
}

// withPrerequisites returns the features that a feature comes after, followed by the feature.
func (c featureCatalog) withPrerequisites(feature string) []string {
	if feature == "" {
		return nil
	}
	return append(c.withPrerequisites(c.Features[feature].After), feature)
}

// spec returns the spec of a deployment with the features.
func (c featureCatalog) spec(deployment string, features ...string) any {
	spec := mergeSpec(mergeSpec(nil, c.Common), c.Deployments[deployment])
	for _, name := range features {
		spec = mergeSpec(spec, c.Features[name].Spec)
	}
	return mergeValues(nil, spec, "{profile}", fmt.Sprint(c.Deployments[deployment]["profile"]))
}

func (c featureCatalog) topology(t *testing.T, deployment string, features ...string) []byte {
	text, err := yaml.Marshal(map[string]any{
		"apiVersion": regions.APIVersion, "kind": regions.Kind, "metadata": map[string]any{"name": "db"},
		"spec": c.spec(deployment, features...),
	})
	assert.NilError(t, err)
	return text
}

func mergeSpec(spec any, patch map[string]any) any {
	if clusters := patch["clusters"]; clusters != nil {
		var each []any
		for n := range 3 {
			each = append(each, map[string]any{"clusters": []any{mergeValues(nil, clusters, "{n}", strconv.Itoa(n+1))}})
		}
		spec = mergeValues(spec, map[string]any{"regions": each})
	}
	return mergeValues(mergeValues(spec, patch), map[string]any{"clusters": nil})
}

// mergeValues returns base with the values of patch, in whose strings it replaces the pairs of oldNew.
func mergeValues(base, patch any, oldNew ...string) any {
	switch patch := patch.(type) {
	case map[string]any:
		old, _ := base.(map[string]any)
		out := map[string]any{}
		maps.Copy(out, old)
		for key, value := range patch {
			if out[key] = mergeValues(old[key], value, oldNew...); value == nil && base != nil {
				delete(out, key)
			}
		}
		return out
	case []any:
		old, _ := base.([]any)
		out := append(slices.Clone(old), make([]any, max(0, len(patch)-len(old)))...)
		for i, value := range patch {
			out[i] = mergeValues(out[i], value, oldNew...)
		}
		return out
	case string:
		return strings.NewReplacer(oldNew...).Replace(patch)
	}
	return patch
}

// settingsOf returns "PATH=VALUE" for each scalar in a spec.
func settingsOf(value any, path string) (settings []string) {
	switch value := value.(type) {
	case map[string]any:
		for key, inner := range value {
			settings = append(settings, settingsOf(inner, path+"."+key)...)
		}
	case []any:
		for _, inner := range value {
			settings = append(settings, settingsOf(inner, path)...)
		}
	default:
		return []string{fmt.Sprint(strings.TrimPrefix(path, "."), "=", value)}
	}
	return settings
}

type fieldSchema struct {
	Properties           map[string]fieldSchema
	Items                *fieldSchema
	AdditionalProperties json.RawMessage
	Enum                 []string
	Default              any
}

// options returns the path of each field below s, or for an enum "PATH=VALUE" with each value except the default. A map's key is "*".
func (s fieldSchema) options(path string) (options []string) {
	var values fieldSchema
	switch {
	case s.Items != nil:
		return s.Items.options(path)
	case json.Unmarshal(s.AdditionalProperties, &values) == nil:
		return values.options(path + ".*")
	case s.Properties == nil && s.Enum == nil:
		return []string{path}
	}
	for name, field := range s.Properties {
		options = append(options, field.options(strings.TrimPrefix(path+"."+name, "."))...)
	}
	for _, value := range s.Enum {
		if value != s.Default {
			options = append(options, path+"="+value)
		}
	}
	return options
}

// isWithin returns a test of whether a setting or an option is the one that pattern names, or below it.
func isWithin(pattern string) func(string) bool {
	return regexp.MustCompile(`^` + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, `[^.=]+`) + `($|[.=])`).MatchString
}

func TestEveryTopologyFieldHasAFeatureExample(t *testing.T) {
	t.Parallel()
	c := loadFeatureCatalog(t)
	var settings []string
	for deployment := range c.Deployments {
		for feature := range c.Features {
			if c.supports(deployment, feature) {
				settings = append(settings, settingsOf(c.spec(deployment, feature), "")...)
			}
		}
	}
	settings = slices.Compact(slices.Sorted(slices.Values(settings)))
	text, err := load.JSONSchema(func(_, _ string) string { return "" })
	assert.NilError(t, err)
	var schema fieldSchema
	assert.NilError(t, json.Unmarshal(text, &schema))
	options := schema.Properties["spec"].options("")
	for _, profile := range profiles.Names() {
		options = append(options, "profile="+profile)
	}
	missing := slices.DeleteFunc(options, func(option string) bool { return slices.ContainsFunc(settings, isWithin(option)) })
	for path, reason := range c.Exempt {
		assert.Check(t, reason != "" && slices.ContainsFunc(missing, isWithin(path)),
			"the exemption of %s is unused or has no reason", path)
		missing = slices.DeleteFunc(missing, isWithin(path))
	}
	assert.Check(t, len(missing) == 0, "add a feature or an exemption to %s/features.yaml for %q", featuresDir, missing)
}
