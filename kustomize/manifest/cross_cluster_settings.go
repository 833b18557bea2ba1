package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

const (
	// identityVariablePrefix starts the variables that spec.identity adds.
	identityVariablePrefix = "QUORATE_"
	// unknownValue stands for text that is only known at run time.
	unknownValue = "*"
	// ordinalValue is the value of a variable that holds the pod's ordinal.
	ordinalValue = "<ordinal>"
	// maxVariableLength is the longest value that is substituted. It bounds the size of expanded text, and exceeds that of a DNS name.
	maxVariableLength = 256
)

// settingText is a text that configures a container: a variable as NAME=VALUE, the command line, or an entry of a ConfigMap.
type settingText struct {
	// source names the text in messages.
	source string
	// raw is the text without comment lines. In expanded, variables are replaced by their values, or else by unknownValue.
	raw, expanded string
}

var (
	commentLinePattern = regexp.MustCompile(`(?m)^\s*(#|//).*$`)
	// referencePattern matches $(NAME), ${NAME}, ${NAME:-default} and $NAME.
	referencePattern = regexp.MustCompile(`\$\((\w+)\)|\$\{(\w+)(?::?[-=][^{}]*)?\}|\$([A-Za-z_]\w*)`)
	// computedPattern matches other text that is computed at run time: arithmetic, parameter expansion, ranges and format verbs.
	computedPattern = regexp.MustCompile(`\$\(\([^()]*\)\)|\$\{[^{}]*\}|\$\(hostname( -s)?\)|\{\d+\.{2,3}\d+\}|%[ds]|\$\d`)
)

// settingTexts returns the texts that configure the pods, except for probes and for what spec.identity adds.
func (w *Workload) settingTexts() []settingText {
	var out []settingText
	for _, c := range w.allContainers() {
		values := w.variableValues(c)
		add := func(source, text string) {
			text = commentLinePattern.ReplaceAllString(text, "")
			if !slices.ContainsFunc(out, func(s settingText) bool { return s.source == source }) {
				out = append(out, settingText{source, text, expandVariables(text, values)})
			}
		}
		for _, e := range c.Env {
			if value := w.variableText(e); value != "" && !strings.HasPrefix(e.Name, identityVariablePrefix) {
				add(fmt.Sprintf("variable %s of container %s", e.Name, c.Name), e.Name+"="+value)
			}
		}
		add("the command of container "+c.Name, strings.Join(slices.Concat(c.Command, c.Args, postStartCommand(c)), " "))
		w.forEachConfigMapEntry(c, func(name, key, text string) {
			add(fmt.Sprintf("key %s of ConfigMap %s", key, name), key+"="+commentLinePattern.ReplaceAllString(text, ""))
		})
	}
	return out
}

func postStartCommand(c corev1.Container) []string {
	if c.Lifecycle == nil || c.Lifecycle.PostStart == nil || c.Lifecycle.PostStart.Exec == nil {
		return nil
	}
	return c.Lifecycle.PostStart.Exec.Command
}

// forEachConfigMapEntry visits the entries that a container reads from the user's ConfigMaps.
func (w *Workload) forEachConfigMapEntry(c corev1.Container, visit func(name, key, text string)) {
	for _, r := range containerConfigReferences(w.pods.Spec, c) {
		if r.Kind != "ConfigMap" || r.Name == regions.IdentityConfigMapName(w.topology.Metadata.Name) {
			continue
		}
		data := nestedMap(FindObject(w.objects, r.Kind, r.Name), "data")
		for _, key := range slices.Sorted(maps.Keys(data)) {
			if r.ReadsKey(key) {
				visit(r.Name, key, fmt.Sprint(data[key]))
			}
		}
	}
}

// variableText returns the unexpanded value of a variable, or "" if it is unknown.
func (w *Workload) variableText(e corev1.EnvVar) string {
	if e.ValueFrom == nil || e.ValueFrom.FieldRef == nil {
		return e.Value
	}
	switch field := e.ValueFrom.FieldRef.FieldPath; {
	case field == "metadata.name", strings.Contains(field, appsv1.StatefulSetPodNameLabel):
		return w.anyPodName()
	case field == "metadata.namespace":
		return w.cluster.Namespace
	case strings.Contains(field, appsv1.PodIndexLabel):
		return ordinalValue
	default:
		kind, key, _ := strings.Cut(strings.TrimPrefix(field, "metadata."), "['") // a label or an annotation
		value, _ := nestedMap(w.statefulSet, "spec", "template", "metadata", kind)[strings.TrimSuffix(key, "']")].(string)
		return value
	}
}

// anyPodName stands for the name of each of the StatefulSet's pods.
func (w *Workload) anyPodName() string { return objectName(w.statefulSet) + "-" + unknownValue }

// variableValues returns the known variables of a container.
func (w *Workload) variableValues(c corev1.Container) map[string]string {
	values := map[string]string{"HOSTNAME": w.anyPodName()}
	resolved, _ := w.resolveEnv(c)
	for _, e := range resolved.Env {
		value := strings.ReplaceAll(expandVariables(w.variableText(e), values), ordinalValue, unknownValue)
		if delete(values, e.Name); value != "" && len(value) <= maxVariableLength {
			values[e.Name] = value
		}
	}
	return values
}

func expandVariables(text string, values map[string]string) string {
	text = referencePattern.ReplaceAllStringFunc(text, func(reference string) string {
		if value, known := values[strings.Join(referencePattern.FindStringSubmatch(reference)[1:], "")]; known {
			return value
		}
		return unknownValue
	})
	return computedPattern.ReplaceAllString(text, unknownValue)
}
