package manifest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/startup"
)

func (c flagChecker) checkValues(call startup.Command) []Finding {
	var out []Finding
	report := func(flag string, s flagSetting, expected string, warnOnly bool) {
		f := c.exitFinding(flag+"="+s.value, "set it to "+expected, "%s has the invalid value %q", s.source, s.value)
		f.Advisory = f.Advisory || warnOnly || hasUnknownArguments(call) // a later flag may override it
		out = append(out, f)
	}
	for _, flag := range c.rules.BooleanFlags {
		s := c.activeSetting(call, flag)
		if _, err := strconv.ParseBool(s.value); s.found && err != nil && c.line.configFile == "" {
			report(flag, s, "true or false", false)
		}
	}
	for _, rule := range c.rules.Values {
		s := c.activeSetting(call, rule.Flag)
		isList := c.line.configFile != "" && strings.HasPrefix(s.value, "[")
		if s.found && !isList && semver.Compare(c.minor, rule.Since) >= 0 && !isValueAllowed(rule, s.value) {
			report(rule.Flag, s, rule.Expected, rule.WarnOnly)
		} else if rule.AtLeast != nil {
			out = append(out, c.checkRatio(call, rule)...)
		}
	}
	return out
}

func isValueAllowed(rule profiles.FlagValue, value string) bool {
	if n, err := strconv.ParseInt(value, 0, 64); err == nil && (rule.Min != nil && n < *rule.Min || rule.Max != nil && n > *rule.Max) {
		return false
	}
	return rule.Pattern == "" || profiles.MustPattern(rule.Pattern).MatchString(value)
}

func (c flagChecker) checkRatio(call startup.Command, rule profiles.FlagValue) []Finding {
	other, times := rule.AtLeast.Flag, rule.AtLeast.Times
	value, known := c.integerValue(call, rule.Flag)
	base, baseKnown := c.integerValue(call, other)
	if !known || !baseKnown || value/times >= base {
		return nil
	}
	f := c.exitFinding(fmt.Sprint(rule.Flag, value, other, base), fmt.Sprintf("raise %s to %d, or lower %s", rule.Flag, base*times, other),
		"%s is %d, which is less than %d times %s (%d)", rule.Flag, value, times, other, base)
	f.Advisory = f.Advisory || hasUnknownArguments(call)
	return []Finding{f}
}

// integerValue falls back to the flag's default, if nothing unknown can set the flag.
func (c flagChecker) integerValue(call startup.Command, flag string) (int64, bool) {
	s := c.lastSetting(call, flag)
	at := slices.IndexFunc(c.rules.Values, func(v profiles.FlagValue) bool { return v.Flag == flag })
	if !s.found && at >= 0 && c.line.complete {
		s.value = c.rules.Values[at].Default
	}
	n, err := strconv.ParseInt(s.value, 0, 32)
	return n, err == nil
}

func (c flagChecker) checkConflicts(call startup.Command) []Finding {
	isSet := func(setting string) bool {
		flag, part, _ := strings.Cut(setting, "=")
		s := c.activeSetting(call, flag)
		return s.found && s.value != "" && strings.Contains(s.value, part)
	}
	var out []Finding
	for _, pair := range c.rules.AllConflicts() {
		if isSet(pair[0]) && isSet(pair[1]) {
			out = append(out, c.exitFinding(pair[0]+" "+pair[1], "remove "+pair[0], "%s cannot be combined with %s", pair[0], pair[1]))
		}
	}
	return out
}

// checkPositions finds the first argument that is neither a flag nor its value, or a flag without a value.
func (c flagChecker) checkPositions(arguments startup.Command) []Finding {
	previous := "the program"
	for i := 0; i < len(arguments) && c.rules.OnlyFlags; i++ {
		name, _, hasValue := strings.Cut(arguments[i], "=")
		flag := "--" + strings.TrimLeft(name, "-")
		switch _, isListed := c.rules.GroupOf(flag); {
		case !strings.HasPrefix(name, "-") && !strings.Contains(name, "$"):
			return []Finding{c.exitFinding("after "+previous, "write each setting as --NAME=VALUE, also for a Boolean flag",
				"the argument after %s is not a flag", previous)}
		case !isListed: // it is unknown whether a value follows
			return nil
		case hasValue, slices.Contains(c.rules.BooleanFlags, flag):
		case i == len(arguments)-1:
			return []Finding{c.exitFinding(flag, "write "+flag+"=VALUE", "flag %s has no value", flag)}
		default:
			i++
		}
		previous = flag
	}
	return nil
}
