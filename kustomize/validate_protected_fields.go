package kustomize

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

const topologyZoneLabel = "topology.kubernetes.io/zone"

// CheckProtectedFields checks that components and patches leave unchanged what quorate and the other replicas depend on: the selectors,
// ports and names of the profile's objects, and the discovery and locality flags. before and after are a cluster's built objects without
// and with those additions. The error lists every change. With spec.base nothing is checked.
func CheckProtectedFields(t *regions.Topology, p profiles.Profile, c regions.Cluster, before, after []map[string]any) error {
	if t.Spec.Base != "" {
		return nil
	}
	var errs []error
	for _, sts := range before {
		if !regions.IsKind(sts, "StatefulSet") {
			continue
		}
		k := protectedFieldChecker{objectLabel: "StatefulSet " + objectName(sts), before: sts, after: manifest.FindObject(after,
			"StatefulSet", objectName(sts))}
		if k.after == nil {
			continue // CheckPools reports this
		}
		k.checkFields("spec.selector", "spec.serviceName", "spec.podManagementPolicy", "spec.updateStrategy",
			"spec.template.spec.dnsConfig.nameservers")
		k.checkPodLabels()
		k.checkPVCTemplates()
		k.checkZoneAffinity()
		k.checkContainer(p)
		errs = append(errs, k.errs...)
		service, _ := nestedField(sts, "spec", "serviceName").(string)
		governing := protectedFieldChecker{
			objectLabel: "Service " + service,
			before:      manifest.FindObject(before, "Service", service),
			after:       manifest.FindObject(after, "Service", service),
		}
		governing.checkFields("spec.selector", "spec.clusterIP", "spec.publishNotReadyAddresses")
		governing.checkPorts("port", governing.before, governing.after, "spec", "ports")
		errs = append(errs, governing.errs...)
	}
	if list := memberListConfigMapName(t); list != "" && manifest.FindObject(after, "ConfigMap", list) != nil {
		errs = append(errs, fmt.Errorf("ConfigMap %s is managed by quorate at run time, and applying the overlay would overwrite it. "+
			"Remove the ConfigMap from your manifests", list))
	}
	return asError(prefixWithCluster(c, errs))
}

// protectedFieldChecker compares one object before and after patching.
type protectedFieldChecker struct {
	objectLabel   string
	before, after map[string]any
	errs          []error
}

func (k *protectedFieldChecker) reportChange(what string, before, after any) {
	k.errs = append(k.errs, fmt.Errorf("%s: a patch or component changes %s from %s to %s. Remove that change, because quorate depends "+
		"on this setting", k.objectLabel, what, formatValue(before), formatValue(after)))
}

// formatValue formats a value on one line.
func formatValue(v any) string {
	switch value := v.(type) {
	case nil:
		return "(unset)"
	case string:
		return value
	case []string:
		if len(value) > 0 {
			return strings.Join(value, " ")
		}
		return "(unset)"
	}
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return fmt.Sprint(v)
	}
	return strings.TrimSpace(out.String())
}

// checkFields requires the values at these paths to be unchanged, if they were set.
func (k *protectedFieldChecker) checkFields(paths ...string) {
	for _, at := range paths {
		keys := strings.Split(at, ".")
		before, after := nestedField(k.before, keys...), nestedField(k.after, keys...)
		if before != nil && !reflect.DeepEqual(before, after) {
			k.reportChange(at, before, after)
		}
	}
}

// checkPodLabels allows labels to be added, but not changed or removed.
func (k *protectedFieldChecker) checkPodLabels() {
	before, _ := nestedField(k.before, "spec", "template", "metadata", "labels").(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after := nestedField(k.after, "spec", "template", "metadata", "labels", name); after != before[name] {
			k.reportChange("pod label "+name, before[name], after)
		}
	}
}

// checkPVCTemplates allows templates to be added, but not removed or renamed, because a replica's identity is on its data volume.
func (k *protectedFieldChecker) checkPVCTemplates() {
	names := func(sts map[string]any) (out []string) {
		pvcs, _ := nestedField(sts, "spec", "volumeClaimTemplates").([]any)
		for _, c := range pvcs {
			pvc, _ := c.(map[string]any)
			out = append(out, objectName(pvc))
		}
		return out
	}
	for _, name := range names(k.before) {
		if after := names(k.after); !slices.Contains(after, name) {
			k.reportChange("volumeClaimTemplate "+name, name, after)
		}
	}
}

// checkZoneAffinity checks that every node selector term still requires the StatefulSet's availability zone.
func (k *protectedFieldChecker) checkZoneAffinity() {
	zoneRequirement := func(term any) any {
		expressions, _ := nestedField(asMap(term), "matchExpressions").([]any)
		for _, e := range expressions {
			if nestedField(asMap(e), "key") == topologyZoneLabel {
				return e
			}
		}
		return nil
	}
	terms := func(sts map[string]any) []any {
		list, _ := nestedField(sts, "spec", "template", "spec", "affinity", "nodeAffinity",
			"requiredDuringSchedulingIgnoredDuringExecution",
			"nodeSelectorTerms").([]any)
		return list
	}
	before, after := terms(k.before), terms(k.after)
	if len(before) == 0 || nestedField(k.before, "spec", "selector", "matchLabels", "quorate.dev/zone") == nil {
		return // a patch may replace the affinity of a StatefulSet that spans zones
	}
	if len(after) == 0 || slices.ContainsFunc(after, func(term any) bool {
		return !reflect.DeepEqual(zoneRequirement(term),
			zoneRequirement(before[0]))
	}) {
		k.reportChange("the availability zone node affinity", before, after)
	}
}

// checkContainer compares the database container's ports, its fixed flags and variables, and the variables that those flags reference.
func (k *protectedFieldChecker) checkContainer(p profiles.Profile) {
	before, after := findContainer(k.before, p.Container), findContainer(k.after, p.Container)
	if after == nil {
		k.reportChange("the name of the database container", p.Container, nil)
		return
	}
	k.checkPorts("containerPort", before, after, "ports")
	for _, flag := range p.FixedFlags {
		original, patched := argsForFlag(before, flag), argsForFlag(after, flag)
		if !slices.Equal(original, patched) {
			k.reportChange("flag "+flag+" of container "+p.Container, original, patched)
			continue
		}
		for _, variable := range regexp.MustCompile(`\$\(([^)]+)\)`).FindAllStringSubmatch(strings.Join(original, " "), -1) {
			k.checkEnvVar(variable[1], p.Container, before, after)
		}
	}
	for _, name := range p.FixedVariables {
		k.checkEnvVar(name, p.Container, before, after)
	}
}

func (k *protectedFieldChecker) checkEnvVar(name, container string, before, after map[string]any) {
	if v, now := findEnvVar(before, name), findEnvVar(after, name); !reflect.DeepEqual(v, now) {
		k.reportChange("environment variable "+name+" of container "+container, v, now)
	}
}

// checkPorts allows ports to be added, but named ports must keep their numbers.
func (k *protectedFieldChecker) checkPorts(numberField string, before, after map[string]any, at ...string) {
	numbers := func(object map[string]any) map[any]any {
		out := map[any]any{}
		list, _ := nestedField(object, at...).([]any)
		for _, port := range list {
			out[nestedField(asMap(port), "name")] = nestedField(asMap(port), numberField)
		}
		return out
	}
	original, patched := numbers(before), numbers(after)
	for _, name := range slices.SortedFunc(maps.Keys(original), func(a, b any) int {
		return strings.Compare(fmt.Sprint(a),
			fmt.Sprint(b))
	}) {
		if original[name] != patched[name] {
			k.reportChange(fmt.Sprintf("port %v", name), original[name], patched[name])
		}
	}
}

func findContainer(sts map[string]any, name string) map[string]any {
	for _, c := range podContainers(sts) {
		if c["name"] == name {
			return c
		}
	}
	return nil
}

func argsForFlag(container map[string]any, flag string) []string {
	var out []string
	for _, list := range []string{"command", "args"} {
		arguments, _ := container[list].([]any)
		for _, a := range arguments {
			if text, _ := a.(string); text == flag || strings.HasPrefix(text, flag+"=") {
				out = append(out, text)
			}
		}
	}
	return out
}

// findEnvVar returns the last entry with that name, which is the one that the kubelet uses.
func findEnvVar(container map[string]any, name string) any {
	list, _ := container["env"].([]any)
	for _, v := range slices.Backward(list) {
		if nestedField(asMap(v), "name") == name {
			return v
		}
	}
	return nil
}

func asMap(v any) map[string]any {
	m, _ := v.(map[string]any)
	return m
}
