package startup

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Change is the change to the database container that spec.spread requires.
type Change struct {
	Container     string
	Command, Args []string // full replacements; nil if unchanged
	// Removed and Added are the environment variables to remove and to add.
	Removed []string
	Added   []corev1.EnvVar
	// Problems block the change, each with its fix. Doubts are warnings, such as values that are only known at run time.
	Problems, Doubts []string
}

// Spread returns the change to the container that runs s.
func (p Pods) Spread(s Start) Change {
	was := p.Spec.Containers[slices.IndexFunc(p.Spec.Containers, func(c corev1.Container) bool { return c.Name == s.Container })]
	how, known := s.Known.Running.Spread, p.variablesOf(was)
	c := Change{Container: s.Container}
	with := slices.Concat(how.With, c.suit(s))
	line := slices.Concat(was.Command, was.Args)
	is := *was.DeepCopy()
	if at := scriptAt(known.line(was)); at >= 0 {
		line[at] = c.script(s, line[at], known, with)
		is.Command, is.Args = line[:len(was.Command)], line[len(was.Command):]
	} else {
		is.Command, is.Args = argv(s, was, known, with)
	}
	if !slices.Equal(was.Command, is.Command) {
		c.Command = is.Command
	}
	if !slices.Equal(was.Args, is.Args) {
		c.Args = append([]string{}, is.Args...)
	}
	is.Env = c.variables(s, is.Env)
	c.check(p, s, is)
	return c
}

// variables returns the remaining variables. One from envFrom cannot be removed, so it is overridden with an empty value.
func (c *Change) variables(s Start, env []corev1.EnvVar) []corev1.EnvVar {
	for _, name := range s.Known.Running.Spread.Variables {
		own := func(e corev1.EnvVar) bool { return e.Name == name }
		if slices.ContainsFunc(env, own) {
			c.Removed, env = append(c.Removed, name), slices.DeleteFunc(env, own)
		} else if _, imported := s.imported[name]; imported {
			c.Added = append(c.Added, corev1.EnvVar{Name: name})
		}
	}
	return env
}

// textsOf returns every container field that may reference an environment variable.
func textsOf(c corev1.Container) []string {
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

func (c *Change) problem(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(c.Problems, text) {
		c.Problems = append(c.Problems, text)
	}
}

// suit adds the cross-region settings as environment variables if the database supports that, and otherwise returns them as arguments.
func (c *Change) suit(s Start) []string {
	all := s.Known.Running.Spread.UnlessSet
	var added []corev1.EnvVar
	for _, argument := range all {
		flag, value, _ := strings.Cut(argument, "=")
		if _, set := s.Setting(flag); set {
			c.Doubts = append(c.Doubts, fmt.Sprintf("the existing %s setting is kept; for cross-region latency quorate recommends %s",
				flag, strings.Join(all, " ")))
			return nil
		}
		added = append(added, corev1.EnvVar{Name: s.Known.Running.VariableFor(flag), Value: value})
	}
	if s.Known.Running.VariablePrefix == "" {
		return all
	}
	c.Added = added
	return nil
}

// dropped marks the flags to remove and their values.
func dropped(s Start, words Command) []bool {
	out := make([]bool, len(words))
	for i, word := range spelled(s.Known, words) {
		flag, _, joined := strings.Cut(word, "=")
		if out[i] || !slices.Contains(s.Known.Running.Spread.Without, flag) {
			continue
		}
		out[i] = true
		if !joined && i+1 < len(words) {
			out[i+1] = true
		}
	}
	return out
}

// argv rewrites a command that does not use a shell.
func argv(s Start, was corev1.Container, known variables, with []string) (command, args []string) {
	gone := dropped(s, known.line(was))
	for i, word := range slices.Concat(was.Command, was.Args) {
		switch {
		case gone[i]:
		case i < len(was.Command):
			command = append(command, word)
		default:
			args = append(args, word)
		}
	}
	if len(was.Args) == 0 && len(command) > 0 {
		return append(command, with...), nil
	}
	return command, append(args, with...)
}

// check parses the modified container as the planner will, and reports anything that still depends on the previous host names.
func (c *Change) check(p Pods, s Start, is corev1.Container) {
	how, known := s.Known.Running.Spread, p.variablesOf(is)
	for _, argument := range how.With { // the overlay sets these
		known[strings.Trim(reference.FindString(argument), "$()")] = "set"
	}
	if after, found := startOf(is, known); found && len(c.Problems) == 0 && len(after.Unspread()) > 0 {
		c.problem("gets %s from an environment variable, where quorate cannot change it. Put the flag directly in the container's "+
			"command", strings.Join(after.Unspread(), ", "))
	}
	for _, flag := range how.Needs {
		if _, set := s.Setting(flag); !set {
			c.problem("does not set %s. Its default depends on the replica's name, which will change when regions are added. Set %s "+
				"explicitly to its current value", flag, flag)
		}
	}
	rest := textsOf(is)
	for _, name := range c.Removed {
		if slices.ContainsFunc(rest, regexp.MustCompile(`\$[({]?`+name+`\b`).MatchString) {
			c.problem("uses environment variable %s for more than one purpose, and quorate will change its value when regions are "+
				"added. Use a separate variable for anything other than the replica's address or join addresses", name)
		}
	}
	c.waits(p, is)
}

// waits reports commands that wait for peers by their previous host names. A new cluster has fewer of those pods, or none.
func (c *Change) waits(p Pods, is corev1.Container) {
	for _, container := range append(slices.Clone(p.Spec.InitContainers), is) {
		commands, _ := commandsOf(container, p.variablesOf(container))
		for _, command := range commands {
			if len(command) == 0 || !looksUp.MatchString(path.Base(command[0])) {
				continue
			}
			other := func(word string) bool {
				return strings.Contains(word, "."+p.Service) && !strings.Contains(word, "{pod}")
			}
			if slices.ContainsFunc(command, other) {
				c.problem("runs a command that waits for other replicas in its own cluster (%s in container %s). In a cluster with "+
					"fewer replicas, the command would wait forever. Remove that command", command[0], container.Name)
			}
		}
	}
}

// looksUp matches the programs that scripts use to wait for a host.
var looksUp = regexp.MustCompile(`^(curl|dig|getent|host|nc|nslookup|ping|wget)$`)
