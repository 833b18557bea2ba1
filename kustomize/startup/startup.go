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

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/profiles"
)

// PodTemplate describes the pods of a StatefulSet in one cluster. {pod} stands for the pod name.
type PodTemplate struct {
	Spec      corev1.PodSpec
	Service   string // the governing Service
	Namespace string
	Domain    string // the cluster domain, such as cluster.local
	// Imported optionally has the variables that come from ConfigMaps, by container and variable name.
	Imported map[string]map[string]string
	metadata map[string]any
}

// ParsePodTemplate parses a StatefulSet's spec.template. It only rejects what an API server would also reject.
func ParsePodTemplate(template map[string]any, service, namespace, domain string) (PodTemplate, error) {
	p := PodTemplate{Service: service, Namespace: namespace, Domain: domain}
	p.metadata, _ = template["metadata"].(map[string]any)
	spec, _ := template["spec"].(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(spec, &p.Spec); err != nil {
		return PodTemplate{}, fmt.Errorf("cannot read the pod template: %w", err)
	}
	return p, nil
}

// PodFQDN returns each pod's name in cluster DNS. It is not unique across clusters with the same namespace, Service and domain.
func (p PodTemplate) PodFQDN() string {
	return "{pod}." + p.Service + "." + p.Namespace + ".svc." + p.Domain
}

// Invocation describes how a container starts a database that has a profile.
type Invocation struct {
	Container string
	Known     profiles.Profile
	// Command is the first call that starts the database; a script may have several. With an image entrypoint, it has only the arguments.
	Command      Command
	calls        []Command
	env          envVars
	configMapEnv map[string]string
}

// Setting returns the value of a flag or of its equivalent environment variable.
func (s Invocation) Setting(flag string) (value string, found bool) {
	if value, found = s.Command.FlagValue([]string{flag}); found {
		return value, true
	}
	name := s.Known.CommandLine.VariableFor(flag)
	value, found = s.env[name]
	if other, imported := s.configMapEnv[name]; imported && (!found || value == "${"+name+"}") {
		return other, true
	}
	return value, found
}

// Calls returns every invocation of the database. A script may have several.
func (s Invocation) Calls() []Command { return s.calls }

// FlagsBlockingExpansion returns the flags that conflict with spec.spread in any call: those that must be removed, and those that are
// missing or differ from the profile's value.
func (s Invocation) FlagsBlockingExpansion() []string {
	rules := s.Known.CommandLine.Expansion
	var out []string
	for _, flag := range rules.RemoveFlags {
		at := slices.IndexFunc(rules.AddFlags, func(argument string) bool { return strings.HasPrefix(argument, flag+"=") })
		if slices.ContainsFunc(s.calls, func(call Command) bool {
			value, has := call.FlagValue([]string{flag})
			return at < 0 && has || at >= 0 && flag+"="+value != s.env.expandReferences(rules.AddFlags[at])
		}) {
			out = append(out, flag)
		}
	}
	return out
}

// EnvValue returns the value of an environment variable, or "".
func (s Invocation) EnvValue(name string) string { return s.env[name] }

// FindInvocation finds the first container that starts a known database, by its command or else by the settings passed to its entrypoint.
func (p PodTemplate) FindInvocation() (Invocation, bool) {
	for _, find := range []func(corev1.Container, envVars) (Invocation, bool){invocationFromCommand, invocationFromEntrypoint} {
		for _, container := range p.Spec.Containers {
			if start, found := find(container, p.containerEnv(container)); found {
				start.configMapEnv = p.Imported[container.Name]
				return start, true
			}
		}
	}
	return Invocation{}, false
}

func invocationFromCommand(container corev1.Container, vars envVars) (Invocation, bool) {
	commands, vars := containerCommands(container, vars)
	for _, command := range commands {
		for facts := range profiles.Each {
			if !startsDatabase(facts, command) {
				continue
			}
			start := Invocation{Container: container.Name, Known: facts, env: vars}
			for _, call := range commands {
				if startsDatabase(facts, call) {
					start.calls = append(start.calls, normalizeFlagDashes(facts, call))
				}
			}
			start.Command = start.calls[0]
			return start, true
		}
	}
	return Invocation{}, false
}

// invocationFromEntrypoint recognises a container without a command by a database-specific advertised address setting.
func invocationFromEntrypoint(container corev1.Container, vars envVars) (Invocation, bool) {
	words := vars.expandedArgv(container)
	if len(container.Command) > 0 || len(words) > 0 && !strings.HasPrefix(words[0], "-") {
		return Invocation{}, false
	}
	for facts := range profiles.Each {
		if facts.CommandLine.VariablePrefix == "" {
			continue
		}
		call := normalizeFlagDashes(facts, words)
		start := Invocation{Container: container.Name, Known: facts, Command: call, calls: []Command{call}, env: vars}
		if _, found := start.Setting(facts.CommandLine.Advertised[0]); found {
			return start, true
		}
	}
	return Invocation{}, false
}

// startsDatabase excludes file utilities, because a directory may be named after the database's program.
func startsDatabase(facts profiles.Profile, command Command) bool {
	if len(command) == 0 || slices.Contains(command, "--version") || slices.Contains(command, "--help") {
		return false
	}
	return !fileUtilityPattern.MatchString(path.Base(command[0])) && matchesPattern(facts.CommandLine.Start, strings.Join(command, " "))
}

// fileUtilityPattern matches programs that take a path without executing it.
var fileUtilityPattern = regexp.MustCompile(`^(\[|cat|cd|chgrp|chmod|chown|cp|df|du|echo|find|install|ln|ls|mkdir|mv|printf|rm|stat|test|touch)$`)

// normalizeFlagDashes converts -flag to --flag, since Go programs accept both.
func normalizeFlagDashes(facts profiles.Profile, command Command) Command {
	out := slices.Clone(command)
	for i, word := range out {
		flag, _, _ := strings.Cut("-"+word, "=")
		if slices.Contains(slices.Concat(facts.CommandLine.Expansion.RemoveFlags, facts.CommandLine.Expansion.RequiredFlags), flag) {
			out[i] = "-" + word
		}
	}
	return out
}

func matchesPattern(expression, line string) bool {
	return expression != "" && profiles.MustPattern(expression).MatchString(line)
}

// ExpandEnvReferences expands a container's variables like the kubelet. A value that is only known at run time becomes ${NAME}.
func (p PodTemplate) ExpandEnvReferences(container corev1.Container, texts ...string) []string {
	container.Command, container.Args = nil, texts
	return p.containerEnv(container).expandedArgv(container)
}

// containerEnv returns the variables that are known before the pod runs, and the output of hostname.
func (p PodTemplate) containerEnv(container corev1.Container) envVars {
	v := envVars{}
	if !p.Spec.HostNetwork { // with hostNetwork, the host name is the node's
		v = envVars{
			hostnameCommandKey: "{pod}", "HOSTNAME": "{pod}", "$(hostname_-s)": "{pod}", "$(hostname_-f)": p.PodFQDN(),
			"$(hostname_--fqdn)": p.PodFQDN(),
		}
		if p.Spec.SetHostnameAsFQDN != nil && *p.Spec.SetHostnameAsFQDN {
			v["HOSTNAME"], v[hostnameCommandKey] = p.PodFQDN(), p.PodFQDN()
		}
	}
	for _, e := range container.Env {
		value := v.expandReferences(e.Value)
		if e.ValueFrom != nil {
			value = cmp.Or(p.resolveFieldRef(e.ValueFrom.FieldRef), "${"+e.Name+"}")
		}
		v[e.Name] = value
	}
	return v
}

// hostnameCommandKey is the key of the hostname command's output in envVars.
const hostnameCommandKey = "$(hostname)"

// resolveFieldRef returns a downward API value that is known before the pod runs, or "".
func (p PodTemplate) resolveFieldRef(ref *corev1.ObjectFieldSelector) string {
	switch {
	case ref == nil:
		return ""
	case ref.FieldPath == "metadata.name":
		return "{pod}"
	case ref.FieldPath == "metadata.namespace":
		return p.Namespace
	}
	if m := metadataFieldRefPattern.FindStringSubmatch(ref.FieldPath); m != nil {
		all, _ := p.metadata[m[1]].(map[string]any)
		value, _ := all[m[2]].(string)
		return value
	}
	return ""
}

// metadataFieldRefPattern matches the field path of one label or annotation.
var metadataFieldRefPattern = regexp.MustCompile(`^metadata\.(labels|annotations)\['(.+)'\]$`)
