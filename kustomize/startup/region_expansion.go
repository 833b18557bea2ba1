package startup

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// ContainerChange is the change to the database container that spec.spread requires.
type ContainerChange struct {
	Container     string
	Command, Args []string // full replacements; nil if unchanged
	// Removed and Added are the environment variables to remove and to add.
	Removed []string
	Added   []corev1.EnvVar
	// Problems block the change, each with its fix. Doubts are warnings, such as values that are only known at run time.
	Problems, Doubts []string
}

// ChangeForRegionExpansion returns the change to the container that runs s.
func (p PodTemplate) ChangeForRegionExpansion(s Invocation) ContainerChange {
	original := p.Spec.Containers[slices.IndexFunc(p.Spec.Containers, func(c corev1.Container) bool { return c.Name == s.Container })]
	rules, vars := s.Known.CommandLine.Expansion, p.containerEnv(original)
	c := ContainerChange{Container: s.Container}
	newArgs := slices.Concat(rules.AddFlags, c.addLatencyTuning(s))
	line := slices.Concat(original.Command, original.Args)
	modified := *original.DeepCopy()
	if at := shellScriptIndex(vars.expandedArgv(original)); at >= 0 {
		line[at] = c.rewriteScript(s, line[at], vars, newArgs)
		modified.Command, modified.Args = line[:len(original.Command)], line[len(original.Command):]
	} else {
		modified.Command, modified.Args = rewriteArgv(s, original, vars, newArgs)
	}
	if !slices.Equal(original.Command, modified.Command) {
		c.Command = modified.Command
	}
	if !slices.Equal(original.Args, modified.Args) {
		c.Args = append([]string{}, modified.Args...)
	}
	modified.Env = c.removeConflictingEnv(s, modified.Env)
	c.verifyRewrite(p, s, modified)
	return c
}

// removeConflictingEnv returns the remaining variables. One from envFrom cannot be removed, so it is overridden with an empty value.
func (c *ContainerChange) removeConflictingEnv(s Invocation, env []corev1.EnvVar) []corev1.EnvVar {
	for _, name := range s.Known.CommandLine.Expansion.Variables {
		hasName := func(e corev1.EnvVar) bool { return e.Name == name }
		if slices.ContainsFunc(env, hasName) {
			c.Removed, env = append(c.Removed, name), slices.DeleteFunc(env, hasName)
		} else if _, imported := s.configMapEnv[name]; imported {
			c.Added = append(c.Added, corev1.EnvVar{Name: name})
		}
	}
	return env
}

// expandableStrings returns every container field that may reference an environment variable.
func expandableStrings(c corev1.Container) []string {
	out := slices.Concat(c.Command, c.Args)
	for _, e := range c.Env {
		out = append(out, e.Value)
	}
	for _, probe := range []*corev1.Probe{c.ReadinessProbe, c.LivenessProbe, c.StartupProbe} {
		if probe != nil && probe.Exec != nil {
			out = append(out, probe.Exec.Command...)
		}
	}
	for _, mount := range c.VolumeMounts {
		out = append(out, mount.SubPathExpr)
	}
	return out
}

func (c *ContainerChange) addProblem(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(c.Problems, text) {
		c.Problems = append(c.Problems, text)
	}
}

// addLatencyTuning adds the cross-region settings as environment variables if the database supports that, and otherwise returns them as
// arguments.
func (c *ContainerChange) addLatencyTuning(s Invocation) []string {
	all := s.Known.CommandLine.Expansion.UnlessSet
	var added []corev1.EnvVar
	for _, argument := range all {
		flag, value, _ := strings.Cut(argument, "=")
		if _, isSet := s.Setting(flag); isSet {
			c.Doubts = append(c.Doubts, fmt.Sprintf("the existing %s setting is kept; for cross-region latency quorate recommends %s",
				flag, strings.Join(all, " ")))
			return nil
		}
		added = append(added, corev1.EnvVar{Name: s.Known.CommandLine.VariableFor(flag), Value: value})
	}
	if s.Known.CommandLine.VariablePrefix == "" {
		return all
	}
	c.Added = added
	return nil
}

// markRemovedArgs marks the flags to remove and their values.
func markRemovedArgs(s Invocation, words Command) []bool {
	out := make([]bool, len(words))
	for i, word := range normalizeFlagDashes(s.Known, words) {
		flag, _, joined := strings.Cut(word, "=")
		if out[i] || !slices.Contains(s.Known.CommandLine.Expansion.RemoveFlags, flag) {
			continue
		}
		out[i] = true
		if !joined && i+1 < len(words) {
			out[i+1] = true
		}
	}
	return out
}

// rewriteArgv rewrites a command that does not use a shell.
func rewriteArgv(s Invocation, original corev1.Container, vars envVars, newArgs []string) (command, args []string) {
	removed := markRemovedArgs(s, vars.expandedArgv(original))
	for i, word := range slices.Concat(original.Command, original.Args) {
		switch {
		case removed[i]:
		case i < len(original.Command):
			command = append(command, word)
		default:
			args = append(args, word)
		}
	}
	if len(original.Args) == 0 && len(command) > 0 {
		return append(command, newArgs...), nil
	}
	return command, append(args, newArgs...)
}

// verifyRewrite parses the modified container as the planner will, and reports anything that still depends on the previous host names.
func (c *ContainerChange) verifyRewrite(p PodTemplate, s Invocation, modified corev1.Container) {
	rules, vars := s.Known.CommandLine.Expansion, p.containerEnv(modified)
	for _, argument := range rules.AddFlags { // the overlay sets these
		vars[strings.Trim(envReferencePattern.FindString(argument), "$()")] = "set"
	}
	if after, found := invocationFromCommand(modified, vars); found && len(c.Problems) == 0 && len(after.FlagsBlockingExpansion()) > 0 {
		c.addProblem("gets %s from an environment variable, where quorate cannot change it. Put the flag directly in the container's "+
			"command", strings.Join(after.FlagsBlockingExpansion(), ", "))
	}
	for _, flag := range rules.RequiredFlags {
		if _, isSet := s.Setting(flag); !isSet {
			c.addProblem("does not set %s. Its default depends on the replica's name, which will change when regions are added. Set %s "+
				"explicitly to its current value", flag, flag)
		}
	}
	rest := expandableStrings(modified)
	for _, name := range c.Removed {
		if slices.ContainsFunc(rest, regexp.MustCompile(`\$[({]?`+name+`\b`).MatchString) {
			c.addProblem("uses environment variable %s for more than one purpose, and quorate will change its value when regions are "+
				"added. Use a separate variable for anything other than the replica's address or join addresses", name)
		}
	}
	c.checkPeerWaitCommands(p, modified)
}

// checkPeerWaitCommands reports commands that wait for peers by their previous host names. A new cluster has fewer of those pods, or none.
func (c *ContainerChange) checkPeerWaitCommands(p PodTemplate, modified corev1.Container) {
	for _, container := range append(slices.Clone(p.Spec.InitContainers), modified) {
		commands, _ := containerCommands(container, p.containerEnv(container))
		for _, command := range commands {
			if len(command) == 0 || !hostLookupCommandPattern.MatchString(path.Base(command[0])) {
				continue
			}
			namesPeer := func(word string) bool {
				return strings.Contains(word, "."+p.Service) && !strings.Contains(word, "{pod}")
			}
			if slices.ContainsFunc(command, namesPeer) {
				c.addProblem("runs a command that waits for other replicas in its own cluster (%s in container %s). In a cluster with "+
					"fewer replicas, the command would wait forever. Remove that command", command[0], container.Name)
			}
		}
	}
}

// hostLookupCommandPattern matches the programs that scripts use to wait for a host.
var hostLookupCommandPattern = regexp.MustCompile(`^(curl|dig|getent|host|nc|nslookup|ping|wget)$`)
