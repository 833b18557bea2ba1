package profiles

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/lists"
)

// FlagRules describe the flags that each version of a database accepts.
type FlagRules struct {
	// Versions are the minor versions, such as v3.6, that the other rules describe. With any other image, a violation is only a warning.
	Versions []string `yaml:"versions"`
	// Flags lists every flag, grouped by the versions that have it.
	Flags []FlagGroup `yaml:"flags"`
	// BooleanFlags take no value, or one that follows an equals sign and that Go parses as a Boolean.
	BooleanFlags []string `yaml:"booleanFlags"`
	// OnlyFlags is true if the database exits on any other argument, and every flag but the Boolean ones needs a value.
	OnlyFlags bool `yaml:"onlyFlags"`
	// Values restrict the values of flags.
	Values []FlagValue `yaml:"values"`
	// Conflicts are pairs of flags that cannot be combined. FLAG=TEXT matches only if the flag's value contains TEXT.
	Conflicts [][]string `yaml:"conflicts"`
	// RenamedPrefix is what a flag loses when it becomes stable, such as --experimental-. The two names cannot be combined.
	RenamedPrefix string `yaml:"renamedPrefix"`
}

// FlagGroup has flags that exist in the same versions.
type FlagGroup struct {
	// Since is the first minor version with these flags, and RemovedIn the first without them. Both are optional.
	Since     string `yaml:"since"`
	RemovedIn string `yaml:"removedIn"`
	// Names are the flags, each with two dashes.
	Names []string `yaml:"names"`
}

// FlagValue describes the values with which the database starts.
type FlagValue struct {
	// Flag is the flag's name. Default is its value if it is not set.
	Flag    string `yaml:"flag"`
	Default string `yaml:"default"`
	// Pattern is a regular expression that the value must match.
	Pattern string `yaml:"pattern"`
	// Min and Max limit an integer.
	Min *int64 `yaml:"min"`
	Max *int64 `yaml:"max"`
	// Since is the first minor version with this rule. WarnOnly is true if a patch release may accept further values.
	Since    string `yaml:"since"`
	WarnOnly bool   `yaml:"warnOnly"`
	// Expected describes the valid values in messages.
	Expected string `yaml:"expected"`
	// AtLeast limits an integer by the value of another flag.
	AtLeast *FlagMultiple `yaml:"atLeast"`
}

// FlagMultiple is a multiple of a flag's value.
type FlagMultiple struct {
	// Times is the factor, and Flag the other flag.
	Times int64  `yaml:"times"`
	Flag  string `yaml:"flag"`
}

// ExistsIn reports whether a minor version has the flags.
func (g FlagGroup) ExistsIn(minor string) bool {
	return semver.Compare(minor, g.Since) >= 0 && (g.RemovedIn == "" || semver.Compare(minor, g.RemovedIn) < 0)
}

// Names returns the flags of all versions.
func (r FlagRules) Names() []string {
	return lists.FlatMap(r.Flags, func(g FlagGroup) []string { return g.Names })
}

// GroupOf returns false if no version has the flag.
func (r FlagRules) GroupOf(flag string) (FlagGroup, bool) {
	for _, g := range r.Flags {
		if slices.Contains(g.Names, flag) {
			return g, true
		}
	}
	return FlagGroup{}, false
}

// RenamedTo returns the stable name of a flag that has RenamedPrefix, or "".
func (r FlagRules) RenamedTo(flag string) string {
	if rest, found := strings.CutPrefix(flag, r.RenamedPrefix); found {
		if _, exists := r.GroupOf("--" + rest); exists {
			return "--" + rest
		}
	}
	return ""
}

// AllConflicts returns Conflicts, and the two names of each renamed flag.
func (r FlagRules) AllConflicts() [][]string {
	out := slices.Clone(r.Conflicts)
	for _, flag := range r.Names() {
		if renamed := r.RenamedTo(flag); renamed != "" {
			out = append(out, []string{flag, renamed})
		}
	}
	return out
}

func (v *userProfileValidator) validateFlagRules() {
	const at = "commandLine.checks."
	r := v.CommandLine.Checks.FlagRules
	requireMinor := func(path, version string) {
		v.require(semver.MajorMinor(version) == version, path, "%q is not a minor version such as v3.6", version)
	}
	v.require(len(r.Versions) > 0 && v.CommandLine.Start != "" || reflect.ValueOf(r).IsZero(), at+"versions",
		"flags are only checked if this field and commandLine.start are set")
	for _, version := range r.Versions {
		requireMinor(at+"versions", cmp.Or(version, " "))
	}
	for i, g := range r.Flags {
		requireMinor(fmt.Sprintf("%sflags[%d].since", at, i), g.Since)
		requireMinor(fmt.Sprintf("%sflags[%d].removedIn", at, i), g.RemovedIn)
		v.require(!slices.ContainsFunc(g.Names, func(name string) bool { return !strings.HasPrefix(name, "--") }),
			fmt.Sprintf("%sflags[%d].names", at, i), "write every flag with two dashes")
	}
	for i, rule := range r.Values {
		path := fmt.Sprintf("%svalues[%d]", at, i)
		requireMinor(path+".since", rule.Since)
		v.requirePattern(path+".pattern", rule.Pattern)
		v.require(rule.Flag != "" && rule.Expected != "", path, `the fields "flag" and "expected" are required`)
		v.require(rule.AtLeast == nil || rule.AtLeast.Times > 0, path+".atLeast", `"times" must be at least 1`)
	}
	for i, pair := range r.Conflicts {
		v.require(len(pair) == 2, fmt.Sprintf("%sconflicts[%d]", at, i), "must list exactly two flags")
	}
}
