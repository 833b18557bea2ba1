// Package startup reads how the containers of a StatefulSet start their database, and under which addresses the replicas then
// know one another. It runs nothing: what only a running pod could tell stays as it is written.
package startup

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/kustomize/profiles"
)

// Pods are the pods of a StatefulSet in a cluster. {pod} stands for the name of each.
type Pods struct {
	Spec      corev1.PodSpec
	Service   string // the governing Service
	Namespace string
	Domain    string // the cluster's DNS domain, such as cluster.local
}

// Of reads the pods of a StatefulSet from its spec.template. What it refuses, every API server would refuse too.
func Of(template map[string]any, service, namespace, domain string) (Pods, error) {
	p := Pods{Service: service, Namespace: namespace, Domain: domain}
	spec, _ := template["spec"].(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(spec, &p.Spec); err != nil {
		return Pods{}, fmt.Errorf("read the pod template: %w", err)
	}
	return p, nil
}

// Host returns the name that the cluster's own DNS gives to each pod. A pod of another cluster has the same name there if
// namespace, Service and domain have the same names.
func (p Pods) Host() string { return "{pod}." + p.Service + "." + p.Namespace + ".svc." + p.Domain }

// Start says how a container starts a database that a profile knows.
type Start struct {
	Container string
	Known     profiles.Facts
	Command   Command
	variables variables
}

// Unspread returns the flags that keep the command from following spec.spread: those that it must not have, unless they say what the
// profile says, and those that it lacks.
func (s Start) Unspread() []string {
	how := s.Known.Running.Spread
	var out []string
	for _, flag := range how.Without {
		value, has := s.Command.Value([]string{flag})
		at := slices.IndexFunc(how.With, func(argument string) bool { return strings.HasPrefix(argument, flag+"=") })
		if at < 0 && has || at >= 0 && flag+"="+value != s.variables.expand(how.With[at]) {
			out = append(out, flag)
		}
	}
	return out
}

// Variable returns the value of a variable of the container; empty: it has none of that name.
func (s Start) Variable(name string) string { return s.variables[name] }

// Start finds the first container that starts a known database.
func (p Pods) Start() (Start, bool) {
	for _, container := range p.Spec.Containers {
		if start, found := startOf(container, p.variablesOf(container)); found {
			return start, true
		}
	}
	return Start{}, false
}

func startOf(container corev1.Container, known variables) (Start, bool) {
	for _, command := range commandsOf(container, known) {
		for _, facts := range profiles.All() {
			if matches(facts.Running.Start, strings.Join(command, " ")) {
				return Start{container.Name, facts, command, known}, true
			}
		}
	}
	return Start{}, false
}

func matches(expression, line string) bool {
	return expression != "" && regexp.MustCompile(expression).MatchString(line)
}

// variablesOf returns the variables of a container as far as they are known before its pod runs, and the output of the command hostname.
func (p Pods) variablesOf(container corev1.Container) variables {
	v := variables{}
	if !p.Spec.HostNetwork { // with HostNetwork it is the node's name
		v = variables{
			hostname: "{pod}", "HOSTNAME": "{pod}", "$(hostname_-s)": "{pod}", "$(hostname_-f)": p.Host(), "$(hostname_--fqdn)": p.Host(),
		}
		if p.Spec.SetHostnameAsFQDN != nil && *p.Spec.SetHostnameAsFQDN {
			v["HOSTNAME"], v[hostname] = p.Host(), p.Host()
		}
	}
	for _, e := range container.Env {
		value := v.expand(e.Value)
		if e.ValueFrom != nil {
			value = cmp.Or(p.field(e.ValueFrom.FieldRef), "${"+e.Name+"}")
		}
		v[e.Name] = value
	}
	return v
}

// hostname is the key of that command's output among the variables.
const hostname = "$(hostname)"

// field returns a field of each pod that is known before it runs. It is empty for any other field.
func (p Pods) field(ref *corev1.ObjectFieldSelector) string {
	switch {
	case ref == nil:
		return ""
	case ref.FieldPath == "metadata.name":
		return "{pod}"
	case ref.FieldPath == "metadata.namespace":
		return p.Namespace
	}
	return ""
}
