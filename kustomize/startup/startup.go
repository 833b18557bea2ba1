// Package startup parses how a StatefulSet's containers start their database, and which addresses the replicas advertise. It runs
// nothing, so values that are only known at run time stay unexpanded. Start with ParsePodTemplate and PodTemplate.FindInvocation in
// startup.go.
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

// Pods describes the pods of a StatefulSet in one cluster. {pod} stands for the pod name.
type Pods struct {
	Spec      corev1.PodSpec
	Service   string // the governing Service
	Namespace string
	Domain    string // the cluster domain, such as cluster.local
	// Imported optionally has the variables that come from ConfigMaps, by container and variable name.
	Imported map[string]map[string]string
	metadata map[string]any
}

// Of parses a StatefulSet's spec.template. It only rejects what an API server would also reject.
func Of(template map[string]any, service, namespace, domain string) (Pods, error) {
	p := Pods{Service: service, Namespace: namespace, Domain: domain}
	p.metadata, _ = template["metadata"].(map[string]any)
	spec, _ := template["spec"].(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(spec, &p.Spec); err != nil {
		return Pods{}, fmt.Errorf("cannot read the pod template: %w", err)
	}
	return p, nil
}

// Host returns each pod's name in cluster DNS. It is not unique across clusters with the same namespace, Service and domain.
func (p Pods) Host() string { return "{pod}." + p.Service + "." + p.Namespace + ".svc." + p.Domain }

// Start describes how a container starts a database that has a profile.
type Start struct {
	Container string
	Known     profiles.Facts
	// Command is the first call that starts the database; a script may have several. With an image entrypoint, it has only the arguments.
	Command   Command
	calls     []Command
	variables variables
	imported  map[string]string
}

// Setting returns the value of a flag or of its equivalent environment variable.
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

// Unspread returns the flags that conflict with spec.spread in any call: those that must be removed, and those that are missing or differ
// from the profile's value.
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

// Variable returns the value of an environment variable, or "".
func (s Start) Variable(name string) string { return s.variables[name] }

// Start finds the first container that starts a known database, by its command or else by the settings passed to its entrypoint.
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

// entryPointOf recognises a container without a command by a database-specific advertised address setting.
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

// starts excludes file utilities, because a directory may be named after the database's program.
func starts(facts profiles.Facts, command Command) bool {
	if len(command) == 0 || slices.Contains(command, "--version") || slices.Contains(command, "--help") {
		return false
	}
	return !namesPaths.MatchString(path.Base(command[0])) && matches(facts.Running.Start, strings.Join(command, " "))
}

// namesPaths matches programs that take a path without executing it.
var namesPaths = regexp.MustCompile(`^(\[|cat|cd|chgrp|chmod|chown|cp|df|du|echo|find|install|ln|ls|mkdir|mv|printf|rm|stat|test|touch)$`)

// spelled converts -flag to --flag, since Go programs accept both.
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

// Expand expands a container's variables like the kubelet. A value that is only known at run time becomes ${NAME}.
func (p Pods) Expand(container corev1.Container, texts ...string) []string {
	container.Command, container.Args = nil, texts
	return p.variablesOf(container).line(container)
}

// variablesOf returns the variables that are known before the pod runs, and the output of hostname.
func (p Pods) variablesOf(container corev1.Container) variables {
	v := variables{}
	if !p.Spec.HostNetwork { // with hostNetwork, the host name is the node's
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

// hostname is the key of the hostname command's output in envVars.
const hostname = "$(hostname)"

// field returns a downward API value that is known before the pod runs, or "".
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

// keyOfPod matches the field path of one label or annotation.
var keyOfPod = regexp.MustCompile(`^metadata\.(labels|annotations)\['(.+)'\]$`)
