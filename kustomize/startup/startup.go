// Package startup reads how the containers of a StatefulSet start their database, and under which addresses the replicas then
// know one another. It runs nothing: what only a running pod could tell stays as it is written.
package startup

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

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
	// Imported are the variables that containers have from ConfigMaps, by the names of both, if anybody has read them.
	Imported map[string]map[string]string
	metadata map[string]any
}

// Of reads the pods of a StatefulSet from its spec.template. What it refuses, every API server would refuse too.
func Of(template map[string]any, service, namespace, domain string) (Pods, error) {
	p := Pods{Service: service, Namespace: namespace, Domain: domain}
	p.metadata, _ = template["metadata"].(map[string]any)
	spec, _ := template["spec"].(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(spec, &p.Spec); err != nil {
		return Pods{}, fmt.Errorf("cannot read the pod template: %w", err)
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
	// Command is the first of the calls that start it, of which a script may have several. Where the image's own entry point does
	// that, it has only the arguments.
	Command   Command
	calls     []Command
	variables variables
	imported  map[string]string
}

// Setting returns the value of a flag, or of the variable that stands for it.
func (s Start) Setting(flag string) (value string, found bool) {
	if value, found = s.Command.Value([]string{flag}); found {
		return value, true
	}
	name := s.Known.Running.VariableFor(flag)
	value, found = s.variables[name]
	if other, imported := s.imported[name]; imported && (!found || value == "${"+name+"}") {
		return other, true
	}
	return value, found
}

// Calls returns every invocation of the database. A script may have several.
func (s Start) Calls() []Command { return s.calls }

// Unspread returns the flags that keep a call from following spec.spread: those that it must not have, unless they say what the
// profile says, and those that it lacks.
func (s Start) Unspread() []string {
	how := s.Known.Running.Spread
	var out []string
	for _, flag := range how.Without {
		at := slices.IndexFunc(how.With, func(argument string) bool { return strings.HasPrefix(argument, flag+"=") })
		if slices.ContainsFunc(s.calls, func(call Command) bool {
			value, has := call.Value([]string{flag})
			return at < 0 && has || at >= 0 && flag+"="+value != s.variables.expand(how.With[at])
		}) {
			out = append(out, flag)
		}
	}
	return out
}

// Variable returns the value of a variable of the container; empty: it has none of that name.
func (s Start) Variable(name string) string { return s.variables[name] }

// Start finds the first container that starts a known database: by its command, or else by what it gives to its image's entry point.
func (p Pods) Start() (Start, bool) {
	for _, find := range []func(corev1.Container, variables) (Start, bool){startOf, entryPointOf} {
		for _, container := range p.Spec.Containers {
			if start, found := find(container, p.variablesOf(container)); found {
				start.imported = p.Imported[container.Name]
				return start, true
			}
		}
	}
	return Start{}, false
}

func startOf(container corev1.Container, known variables) (Start, bool) {
	commands, known := commandsOf(container, known)
	for _, command := range commands {
		for _, facts := range profiles.All() {
			if !starts(facts, command) {
				continue
			}
			start := Start{Container: container.Name, Known: facts, variables: known}
			for _, call := range commands {
				if starts(facts, call) {
					start.calls = append(start.calls, spelled(facts, call))
				}
			}
			start.Command = start.calls[0]
			return start, true
		}
	}
	return Start{}, false
}

// entryPointOf recognises a container without a command by the setting with its advertised name, if no other database has that.
func entryPointOf(container corev1.Container, known variables) (Start, bool) {
	words := known.line(container)
	if len(container.Command) > 0 || len(words) > 0 && !strings.HasPrefix(words[0], "-") {
		return Start{}, false
	}
	for _, facts := range profiles.All() {
		if facts.Running.VariablePrefix == "" {
			continue
		}
		call := spelled(facts, words)
		start := Start{Container: container.Name, Known: facts, Command: call, calls: []Command{call}, variables: known}
		if _, found := start.Setting(facts.Running.Advertised[0]); found {
			return start, true
		}
	}
	return Start{}, false
}

// starts reports whether a command starts the database. A directory may have the name of its program.
func starts(facts profiles.Facts, command Command) bool {
	if len(command) == 0 || slices.Contains(command, "--version") || slices.Contains(command, "--help") {
		return false
	}
	return !namesPaths.MatchString(path.Base(command[0])) && matches(facts.Running.Start, strings.Join(command, " "))
}

// namesPaths matches the programs that scripts give a path without running it.
var namesPaths = regexp.MustCompile(`^(\[|cat|cd|chgrp|chmod|chown|cp|df|du|echo|find|install|ln|ls|mkdir|mv|printf|rm|stat|test|touch)$`)

// spelled gives a flag two dashes where it has one, as programs in Go allow.
func spelled(facts profiles.Facts, command Command) Command {
	out := slices.Clone(command)
	for i, word := range out {
		flag, _, _ := strings.Cut("-"+word, "=")
		if slices.Contains(slices.Concat(facts.Running.Spread.Without, facts.Running.Spread.Needs), flag) {
			out[i] = "-" + word
		}
	}
	return out
}

// compiledPatterns caches the regular expressions of the built-in profiles, which are matched against every pod.
var compiledPatterns sync.Map //nolint:gochecknoglobals // a cache of constants

func matches(expression, line string) bool {
	pattern, found := compiledPatterns.Load(expression)
	if !found {
		pattern = regexp.MustCompile(expression)
		compiledPatterns.Store(expression, pattern)
	}
	return expression != "" && pattern.(*regexp.Regexp).MatchString(line)
}

// Expand replaces references to a container's variables as the kubelet does. A value that only a running pod knows becomes ${NAME}.
func (p Pods) Expand(container corev1.Container, texts ...string) []string {
	container.Command, container.Args = nil, texts
	return p.variablesOf(container).line(container)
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
	if m := keyOfPod.FindStringSubmatch(ref.FieldPath); m != nil {
		all, _ := p.metadata[m[1]].(map[string]any)
		value, _ := all[m[2]].(string)
		return value
	}
	return ""
}

// keyOfPod matches the path of one label or annotation.
var keyOfPod = regexp.MustCompile(`^metadata\.(labels|annotations)\['(.+)'\]$`)
