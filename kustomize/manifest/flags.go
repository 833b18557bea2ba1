package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions/load"
)

// enablingSetting returns the setting that turns a Boolean flag on. always is false if that depends on a script's branch or an unknown
// value.
func (l commandLine) enablingSetting(flag string) (by flagSetting, always bool) {
	always = true
	for _, call := range l.invocations {
		var last flagSetting
		if all := l.flagOrEnvSettings(call, flag); len(all) > 0 {
			last = all[len(all)-1]
		}
		on, _ := strconv.ParseBool(last.value)
		if on = on || last.bare; on || last.isUnresolved() {
			by = last
		}
		always = always && on
	}
	return by, always && by.found
}

// CheckDestructiveFlags reports flags that no replica may start with, even if the running replicas have them.
func (w *Workload) CheckDestructiveFlags() []Finding {
	var out []Finding
	effects := w.command.rules.Checks.DestructiveFlags
	for _, flag := range slices.Sorted(maps.Keys(effects)) {
		if by, always := w.command.enablingSetting(flag); always {
			out = append(out, w.newFinding(load.CodeDestructiveFlag, flag, "remove this setting from the manifests; it is meant only "+
				"for a single manual start. If replicas already run with the setting, the next `quorate apply` restarts them without "+
				"it", "%s %s",
				by.source, effects[flag]))
		}
	}
	return out
}

// checkUnsafeFlags reports flags that put data at risk without making a restart destructive, and destructive flags that may be set.
func (w *Workload) checkUnsafeFlags() []Finding {
	var out []Finding
	checks := w.command.rules.Checks
	for _, flag := range slices.Sorted(maps.Keys(checks.UnsafeFlags)) {
		if by, _ := w.command.enablingSetting(flag); by.found {
			out = append(out, w.newFinding(load.CodeUnsafeFlag, flag, "remove it", "%s %s", by.source, checks.UnsafeFlags[flag]))
		}
	}
	for _, flag := range slices.Sorted(maps.Keys(checks.DestructiveFlags)) {
		if by, always := w.command.enablingSetting(flag); by.found && !always {
			out = append(out, w.newFinding(load.CodeUnsafeFlag, flag, "remove it", "%s may be set when a pod starts. If set, it %s",
				by.source, checks.DestructiveFlags[flag]))
		}
	}
	return out
}

// checkConflictingSettings reports flags whose variable is also set, even to an empty value, if that makes the database exit.
func (w *Workload) checkConflictingSettings() []Finding {
	line := w.command
	if !line.recognised || !line.rules.Checks.ExitsOnFlagAndVariable {
		return nil
	}
	var out []Finding
	for _, word := range slices.Concat(line.invocations...) {
		name, _, _ := strings.Cut(word, "=")
		flag := "--" + strings.TrimLeft(name, "-")
		variable := line.rules.VariableFor(flag)
		if _, isSet := line.env[variable]; !isSet || !strings.HasPrefix(word, "-") {
			continue
		}
		f := w.newFinding(load.CodeFlagAndVariable, flag, w.conflictHint(flag, variable),
			"container %s has both the flag %s and the variable %s, so %s exits at startup", w.database.Name, flag, variable,
			line.rules.Title)
		if !f.IsListedIn(out) {
			out = append(out, f)
		}
	}
	return out
}

func (w *Workload) conflictHint(flag, variable string) string {
	switch field := w.command.rules.Checks.TopologyFields[flag]; {
	case w.usesCustomBase():
		return "remove the flag or the variable"
	case field != "":
		return fmt.Sprintf("remove %s and set %s in the topology", variable, field)
	case slices.Contains(w.profile.FixedFlags, flag):
		return fmt.Sprintf("remove %s: quorate sets %s, and it cannot be changed", variable, flag)
	}
	return fmt.Sprintf("remove %s. To change the value, append %s=VALUE to the container's args (the last flag wins)", variable, flag)
}

// flagWithSpacePattern matches a flag and its value written as one argument, such as "--cache 35%".
var flagWithSpacePattern = regexp.MustCompile(`^(--?[A-Za-z][-\w]*)\s+(\S.*)$`)

// checkArguments reports arguments that the database cannot parse.
func (w *Workload) checkArguments() []Finding {
	line := w.command
	if !line.recognised {
		return nil
	}
	var out []Finding
	for _, word := range slices.Concat(line.invocations...) {
		if match := flagWithSpacePattern.FindStringSubmatch(word); match != nil {
			out = append(out, w.newFinding(load.CodeInvalidArgument, match[1], "write "+match[1]+"=VALUE",
				"flag %s is separated from its value by a space inside a single argument, so %s exits at startup", match[1],
				line.rules.Title))
		}
	}
	isInteger := func(value string) bool { _, err := strconv.ParseInt(value, 0, 64); return err == nil }
	isDuration := func(value string) bool { _, err := time.ParseDuration(value); return err == nil }
	return slices.Concat(out, w.checkFlagValues(line.rules.Checks.IntegerFlags, "an integer without a unit", isInteger),
		w.checkFlagValues(line.rules.Checks.DurationFlags, "a duration with a unit, such as 5s", isDuration))
}

func (w *Workload) checkFlagValues(flags []string, expected string, valid func(string) bool) []Finding {
	if w.command.configFile != "" {
		return nil // a file has its own syntax for values
	}
	var out []Finding
	minor := semver.MajorMinor(profiles.ImageVersion(w.database.Image))
	for _, flag := range flags {
		if group, _ := w.command.rules.Checks.GroupOf(flag); minor != "" && !group.ExistsIn(minor) {
			continue // checkFlagsForVersion reports it
		}
		hint := "write " + expected
		if field := w.command.rules.Checks.TopologyFields[flag]; field != "" && !w.usesCustomBase() {
			hint = "remove it and set " + field + " in the topology"
		}
		for _, s := range w.command.allSettings(flag) {
			if !s.isUnresolved() && !valid(s.value) {
				out = append(out, w.newFinding(load.CodeInvalidArgument, flag, hint,
					"%s has the value %q, but must be %s, so %s exits at "+
						"startup", s.source, s.value, expected, w.command.rules.Title))
				break
			}
		}
	}
	return out
}

// allSettings returns the occurrences of a flag in all invocations.
func (l commandLine) allSettings(flag string) []flagSetting {
	var out []flagSetting
	for _, call := range l.invocations {
		out = append(out, l.flagOrEnvSettings(call, flag)...)
	}
	return out
}
