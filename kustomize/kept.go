package kustomize

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/manifest"
	"quorate.dev/quorate/regions"
)

const zoneLabel = "topology.kubernetes.io/zone"

// CheckKept checks that components and patches leave unchanged what quorate and the other replicas depend on: the selectors, ports and
// names of the profile's objects, and the discovery and locality flags. before and after are a cluster's built objects without and with
// those additions. The error lists every change. With spec.base nothing is checked.
func CheckKept(t *regions.Topology, p Profile, c regions.Cluster, before, after []map[string]any) error {
	if t.Spec.Base != "" {
		return nil
	}
	var errs []error
	for _, set := range before {
		if !regions.IsKind(set, "StatefulSet") {
			continue
		}
		k := kept{what: "StatefulSet " + nameOf(set), before: set, after: manifest.FindObject(after, "StatefulSet", nameOf(set))}
		if k.after == nil {
			continue // CheckPools reports this
		}
		k.fields("spec.selector", "spec.serviceName", "spec.podManagementPolicy", "spec.updateStrategy",
			"spec.template.spec.dnsConfig.nameservers")
		k.labels()
		k.volumes()
		k.zone()
		k.container(p)
		errs = append(errs, k.errs...)
		service, _ := field(set, "spec", "serviceName").(string)
		governing := kept{
			what:   "Service " + service,
			before: manifest.FindObject(before, "Service", service),
			after:  manifest.FindObject(after, "Service", service),
		}
		governing.fields("spec.selector", "spec.clusterIP", "spec.publishNotReadyAddresses")
		governing.ports("port", governing.before, governing.after, "spec", "ports")
		errs = append(errs, governing.errs...)
	}
	if list := memberList(t); list != "" && manifest.FindObject(after, "ConfigMap", list) != nil {
		errs = append(errs, fmt.Errorf("ConfigMap %s is managed by quorate at run time, and applying the overlay would overwrite it. "+
			"Remove the ConfigMap from your manifests", list))
	}
	return asError(inCluster(c, errs))
}

// kept compares one object before and after patching.
type kept struct {
	what          string
	before, after map[string]any
	errs          []error
}

func (k *kept) changed(what string, before, after any) {
	k.errs = append(k.errs, fmt.Errorf("%s: a patch or component changes %s from %s to %s. Remove that change, because quorate depends "+
		"on this setting", k.what, what, inWords(before), inWords(after)))
}

// inWords formats a value on one line.
func inWords(v any) string {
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

// fields requires the values at these paths to be unchanged, if they were set.
func (k *kept) fields(paths ...string) {
	for _, at := range paths {
		keys := strings.Split(at, ".")
		before, after := field(k.before, keys...), field(k.after, keys...)
		if before != nil && !reflect.DeepEqual(before, after) {
			k.changed(at, before, after)
		}
	}
}

// labels allows labels to be added, but not changed or removed.
func (k *kept) labels() {
	before, _ := field(k.before, "spec", "template", "metadata", "labels").(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after := field(k.after, "spec", "template", "metadata", "labels", name); after != before[name] {
			k.changed("pod label "+name, before[name], after)
		}
	}
}

// volumes allows templates to be added, but not removed or renamed, because a replica's identity is on its data volume.
func (k *kept) volumes() {
	names := func(set map[string]any) (out []string) {
		claims, _ := field(set, "spec", "volumeClaimTemplates").([]any)
		for _, c := range claims {
			claim, _ := c.(map[string]any)
			out = append(out, nameOf(claim))
		}
		return out
	}
	for _, name := range names(k.before) {
		if after := names(k.after); !slices.Contains(after, name) {
			k.changed("volumeClaimTemplate "+name, name, after)
		}
	}
}

// zone checks that every node selector term still requires the StatefulSet's availability zone.
func (k *kept) zone() {
	pin := func(term any) any {
		expressions, _ := field(asMap(term), "matchExpressions").([]any)
		for _, e := range expressions {
			if field(asMap(e), "key") == zoneLabel {
				return e
			}
		}
		return nil
	}
	terms := func(set map[string]any) []any {
		list, _ := field(set, "spec", "template", "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
			"nodeSelectorTerms").([]any)
		return list
	}
	before, after := terms(k.before), terms(k.after)
	if len(before) == 0 {
		return
	}
	if len(after) == 0 || slices.ContainsFunc(after, func(term any) bool { return !reflect.DeepEqual(pin(term), pin(before[0])) }) {
		k.changed("the availability zone node affinity", before, after)
	}
}

// container compares the database container's ports, its fixed flags and variables, and the variables that those flags reference.
func (k *kept) container(p Profile) {
	before, after := containerOf(k.before, p.Container), containerOf(k.after, p.Container)
	if after == nil {
		k.changed("the name of the database container", p.Container, nil)
		return
	}
	k.ports("containerPort", before, after, "ports")
	for _, flag := range p.FixedFlags {
		was, is := withFlag(before, flag), withFlag(after, flag)
		if !slices.Equal(was, is) {
			k.changed("flag "+flag+" of container "+p.Container, was, is)
			continue
		}
		for _, variable := range regexp.MustCompile(`\$\(([^)]+)\)`).FindAllStringSubmatch(strings.Join(was, " "), -1) {
			k.variable(variable[1], p.Container, before, after)
		}
	}
	for _, name := range p.FixedVariables {
		k.variable(name, p.Container, before, after)
	}
}

func (k *kept) variable(name, container string, before, after map[string]any) {
	if v, now := variableOf(before, name), variableOf(after, name); !reflect.DeepEqual(v, now) {
		k.changed("environment variable "+name+" of container "+container, v, now)
	}
}

// ports allows ports to be added, but named ports must keep their numbers.
func (k *kept) ports(number string, before, after map[string]any, at ...string) {
	numbers := func(of map[string]any) map[any]any {
		out := map[any]any{}
		list, _ := field(of, at...).([]any)
		for _, port := range list {
			out[field(asMap(port), "name")] = field(asMap(port), number)
		}
		return out
	}
	was, is := numbers(before), numbers(after)
	for _, name := range slices.SortedFunc(maps.Keys(was), func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) }) {
		if was[name] != is[name] {
			k.changed(fmt.Sprintf("port %v", name), was[name], is[name])
		}
	}
}

func containerOf(set map[string]any, name string) map[string]any {
	for _, c := range containers(set) {
		if c["name"] == name {
			return c
		}
	}
	return nil
}

func withFlag(container map[string]any, flag string) []string {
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

// variableOf returns the last entry with that name, which is the one that the kubelet uses.
func variableOf(container map[string]any, name string) any {
	list, _ := container["env"].([]any)
	for _, v := range slices.Backward(list) {
		if field(asMap(v), "name") == name {
			return v
		}
	}
	return nil
}

func asMap(v any) map[string]any {
	m, _ := v.(map[string]any)
	return m
}
