package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// enabled returns the setting that turns a Boolean flag on. always is false if that depends on a script's branch or an unknown value.
func (l commandLine) enabled(flag string) (by setting, always bool) {
	always = true
	for _, call := range l.calls {
		var last setting
		if all := l.settingsIn(call, flag); len(all) > 0 {
			last = all[len(all)-1]
		}
		on, _ := strconv.ParseBool(last.value)
		if on = on || last.bare; on || last.unresolved() {
			by = last
		}
		always = always && on
	}
	return by, always && by.found
}

// DestructiveFlags reports flags that no replica may start with, even if the running replicas have them.
func (w *Workload) DestructiveFlags() []Finding {
	var out []Finding
	effects := w.command.rules.Checks.DestructiveFlags
	for _, flag := range slices.Sorted(maps.Keys(effects)) {
		if by, always := w.command.enabled(flag); always {
			out = append(out, w.finding(regions.CodeDestructiveFlag, flag, "remove this setting from the manifests; it is meant only "+
				"for a single manual start. If replicas already run with the setting, the next `quorate apply` restarts them without "+
				"it", "%s %s",
				by.source, effects[flag]))
		}
	}
	return out
}

// unsafeFlags reports flags that put data at risk without making a restart destructive, and destructive flags that may be set.
func (w *Workload) unsafeFlags() []Finding {
	var out []Finding
	checks := w.command.rules.Checks
	for _, flag := range slices.Sorted(maps.Keys(checks.UnsafeFlags)) {
		if by, _ := w.command.enabled(flag); by.found {
			out = append(out, w.finding(regions.CodeUnsafeFlag, flag, "remove it", "%s %s", by.source, checks.UnsafeFlags[flag]))
		}
	}
	for _, flag := range slices.Sorted(maps.Keys(checks.DestructiveFlags)) {
		if by, always := w.command.enabled(flag); by.found && !always {
			out = append(out, w.finding(regions.CodeUnsafeFlag, flag, "remove it", "%s may be set when a pod starts. If set, it %s",
				by.source, checks.DestructiveFlags[flag]))
		}
	}
	return out
}

// conflictingSettings reports flags whose variable is also set, even to an empty value, if that makes the database exit.
func (w *Workload) conflictingSettings() []Finding {
	line := w.command
	if !line.recognised || !line.rules.Checks.ExitsOnFlagAndVariable {
		return nil
	}
	var out []Finding
	for _, word := range slices.Concat(line.calls...) {
		name, _, _ := strings.Cut(word, "=")
		flag := "--" + strings.TrimLeft(name, "-")
		variable := line.rules.VariableFor(flag)
		if _, set := line.env[variable]; !set || !strings.HasPrefix(word, "-") {
			continue
		}
		f := w.finding(regions.CodeFlagAndVariable, flag, w.conflictHint(flag, variable),
			"container %s has both the flag %s and the variable %s, so %s exits at startup", w.database.Name, flag, variable,
			line.rules.Title)
		if !f.In(out) {
			out = append(out, f)
		}
	}
	return out
}

func (w *Workload) conflictHint(flag, variable string) string {
	switch field := w.command.rules.Checks.TopologyFields[flag]; {
	case w.usesOwnBase():
		return "remove the flag or the variable"
	case field != "":
		return fmt.Sprintf("remove %s and set %s in the topology", variable, field)
	case slices.Contains(w.profile.FixedFlags, flag):
		return fmt.Sprintf("remove %s: quorate sets %s, and it cannot be changed", variable, flag)
	}
	return fmt.Sprintf("remove %s. To change the value, append %s=VALUE to the container's args (the last flag wins)", variable, flag)
}

// flagWithSpace matches a flag and its value written as one argument, such as "--cache 35%".
var flagWithSpace = regexp.MustCompile(`^(--?[A-Za-z][-\w]*)\s+(\S.*)$`)

// invalidArguments reports arguments that the database cannot parse.
func (w *Workload) invalidArguments() []Finding {
	line := w.command
	if !line.recognised {
		return nil
	}
	var out []Finding
	for _, word := range slices.Concat(line.calls...) {
		if match := flagWithSpace.FindStringSubmatch(word); match != nil {
			out = append(out, w.finding(regions.CodeInvalidArgument, match[1], "write "+match[1]+"=VALUE",
				"flag %s is separated from its value by a space inside a single argument, so %s exits at startup", match[1],
				line.rules.Title))
		}
	}
	isInteger := func(value string) bool { _, err := strconv.ParseInt(value, 0, 64); return err == nil }
	isDuration := func(value string) bool { _, err := time.ParseDuration(value); return err == nil }
	return slices.Concat(out, w.invalidValues(line.rules.Checks.IntegerFlags, "an integer without a unit", isInteger),
		w.invalidValues(line.rules.Checks.DurationFlags, "a duration with a unit, such as 5s", isDuration))
}

func (w *Workload) invalidValues(flags []string, expected string, valid func(string) bool) []Finding {
	if w.command.configFile != "" {
		return nil // a file has its own syntax for values
	}
	var out []Finding
	for _, flag := range flags {
		hint := "write " + expected
		if field := w.command.rules.Checks.TopologyFields[flag]; field != "" && !w.usesOwnBase() {
			hint = "remove it and set " + field + " in the topology"
		}
		for _, s := range w.command.allSettings(flag) {
			if !s.unresolved() && !valid(s.value) {
				out = append(out, w.finding(regions.CodeInvalidArgument, flag, hint, "%s has the value %q, but must be %s, so %s exits at "+
					"startup", s.source, s.value, expected, w.command.rules.Title))
				break
			}
		}
	}
	return out
}

// allSettings returns the occurrences of a flag in all invocations.
func (l commandLine) allSettings(flag string) []setting {
	var out []setting
	for _, call := range l.calls {
		out = append(out, l.settingsIn(call, flag)...)
	}
	return out
}
