package manifest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/shellscript"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions/load"
)

// flagChecker checks a command line against the flags and values that the profile lists for the image's version.
type flagChecker struct {
	*Workload
	line  commandLine
	rules profiles.FlagRules
	title string
	// minor is the image's version, such as v3.6. It is empty if the tag has none, or another numbering than the database.
	minor string
	// isKnown is true if the profile describes that version. Otherwise no finding is certain.
	isKnown bool
}

func (w *Workload) checkFlagsForVersion() []Finding {
	c := flagChecker{Workload: w, line: w.command}
	if len(w.profile.CommandLine.Checks.Versions) > 0 {
		c.line.rules = w.profile.CommandLine
	}
	if c.rules = c.line.rules.Checks.FlagRules; len(c.rules.Versions) == 0 || len(c.line.calls) == 0 {
		return nil
	}
	c.title = cmp.Or(c.line.rules.Title, w.profile.Name)
	version := profiles.ImageVersion(w.database.Image)
	if slices.ContainsFunc(c.rules.Versions, func(v string) bool { return semver.Major(v) == semver.Major(version) }) {
		c.minor = semver.MajorMinor(version)
	}
	c.isKnown = slices.Contains(c.rules.Versions, c.minor) && semver.Prerelease(version) == ""
	return mergeBranches(lists.Map(c.databaseArguments(), func(arguments startup.Command) []Finding {
		settings := arguments
		if c.line.configFile != "" {
			settings = c.line.invocations[0]
		}
		return slices.Concat(c.checkNames(arguments), c.checkPositions(arguments), c.checkIgnoredSettings(settings),
			c.checkValues(settings), c.checkConflicts(settings))
	}))
}

// mergeBranches combines the findings of a script's alternative invocations. A finding is certain only if all of them have it.
func mergeBranches(branches [][]Finding) []Finding {
	var out []Finding
	for _, f := range slices.Concat(branches...) {
		f.Advisory = f.Advisory || slices.ContainsFunc(branches, func(branch []Finding) bool { return !f.IsListedIn(branch) })
		if !f.IsListedIn(out) {
			out = append(out, f)
		}
	}
	return out
}

// databaseArguments returns the arguments of each invocation of the database, without the program and any wrapper before it.
func (c flagChecker) databaseArguments() []startup.Command {
	calls := c.line.calls
	if script, isInline := shellscript.Inline(calls[0]); isInline && !c.line.recognised {
		parsed, _ := shellscript.Parse(script)
		calls = lists.Map(parsed.Commands, func(argv []string) startup.Command { return argv })
	}
	starts := func(words []string) bool {
		return profiles.MustPattern(c.line.rules.Start).MatchString(strings.Join(words, " "))
	}
	var out []startup.Command
	for _, call := range calls {
		if len(c.database.Command) == 0 && (len(call) == 0 || strings.HasPrefix(call[0], "-")) { // for the image's entrypoint
			out = append(out, call)
			continue
		}
		const maxWrapperWords = 16
		for i := 1; i <= min(len(call), maxWrapperWords); i++ {
			if starts(call[:i]) && starts(call) {
				out = append(out, call[i:])
				break
			}
		}
	}
	return out
}

// exitFinding describes a setting on which the database exits.
func (c flagChecker) exitFinding(subject, hint, format string, args ...any) Finding {
	effect := ", so " + c.title + " exits at startup"
	if !c.isKnown {
		effect = ", so " + c.title + " may exit at startup. The profile does not describe the image's version"
	}
	f := c.newFinding(load.CodeInvalidArgument, subject, hint, "%s", fmt.Sprintf(format, args...)+effect)
	f.Advisory = !c.isKnown
	return f
}

func (c flagChecker) unknownFlagFinding(flag, hint, format string, args ...any) Finding {
	f := c.newFinding(load.CodeUnknownFlag, flag, hint, format, args...)
	f.Advisory = true
	return f
}

var flagNamePattern = regexp.MustCompile(`^--?([A-Za-z][-\w.]*)(=|$)`)

func (c flagChecker) checkNames(arguments startup.Command) []Finding {
	var out []Finding
	for _, argument := range arguments {
		match := flagNamePattern.FindStringSubmatch(argument)
		if match == nil {
			continue
		}
		flag := "--" + match[1]
		_, isListed := c.rules.GroupOf(flag)
		switch reason, hint := c.explainUnavailable(flag); {
		case !isListed && len(c.rules.Flags) > 0:
			out = append(out, c.unknownFlagFinding(flag, c.suggestFlag(flag), "the profile does not know flag %s. If %s does not "+
				"either, it exits at startup", flag, c.title))
		case reason != "":
			out = append(out, c.exitFinding(flag+" "+c.minor, hint, "flag %s %s", flag, reason))
		}
	}
	return out
}

// explainUnavailable returns "" unless the profile lists a flag for other versions only.
func (c flagChecker) explainUnavailable(flag string) (reason, hint string) {
	group, isListed := c.rules.GroupOf(flag)
	if !isListed || c.minor == "" || group.ExistsIn(c.minor) {
		return "", ""
	}
	if semver.Compare(c.minor, group.Since) < 0 {
		return fmt.Sprintf("requires %s %s, but the image has %s", c.title, group.Since, c.minor),
			"use an image of " + group.Since + " or later. If you added the flag yourself, you can remove it instead"
	}
	hint = "remove it; " + c.title + "'s upgrade guide names any replacement"
	if renamed := c.rules.RenamedTo(flag); renamed != "" {
		hint = "use " + renamed + " instead"
	}
	return fmt.Sprintf("was removed in %s %s, and the image has %s", c.title, group.RemovedIn, c.minor), hint
}

func (c flagChecker) suggestFlag(flag string) string {
	if hint := texts.SuggestName(flag, c.rules.Names()); strings.HasSuffix(hint, "?") {
		return hint
	}
	return "check the flag's name in " + c.title + "'s documentation"
}

// checkIgnoredSettings reports variables, and keys of a configuration file, that only other versions have.
func (c flagChecker) checkIgnoredSettings(settings startup.Command) []Finding {
	if c.line.configFile == "" {
		settings = nil // checkNames covers the flags
	}
	var out []Finding
	for _, group := range lists.Filter(c.rules.Flags, func(g profiles.FlagGroup) bool { return c.minor != "" && !g.ExistsIn(c.minor) }) {
		for _, flag := range group.Names {
			if s := c.lastSetting(settings, flag); s.found {
				reason, hint := c.explainUnavailable(flag)
				out = append(out, c.unknownFlagFinding(flag, hint, "%s has no effect: flag %s %s", s.source, flag, reason))
			}
		}
	}
	return out
}

func (c flagChecker) lastSetting(call startup.Command, flag string) flagSetting {
	all := append([]flagSetting{{}}, c.line.flagOrEnvSettings(call, flag)...)
	return all[len(all)-1]
}

// activeSetting returns the setting of a flag if the image's version has the flag and its value is known.
func (c flagChecker) activeSetting(call startup.Command, flag string) flagSetting {
	s := c.lastSetting(call, flag)
	if s.bare && slices.Contains(c.rules.BooleanFlags, flag) {
		s.value = "true"
	}
	if !s.found || s.isUnresolved() {
		return flagSetting{}
	}
	if reason, _ := c.explainUnavailable(flag); reason != "" {
		return flagSetting{}
	}
	return s
}
