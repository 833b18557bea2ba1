package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// RemovalChecks describes the checks that the database runs on every call of Members.PreRemove.
type RemovalChecks struct {
	// DryRun is the argument that makes PreRemove run the checks and change nothing. Timeout is a Go duration for such a call.
	DryRun  string `yaml:"dryRun"`
	Timeout string `yaml:"timeout"`
	// Skip is the argument that skips the checks.
	Skip string `yaml:"skip"`
	// Blocked is a regular expression for the output of a failed check, and Unsupported for that of a version without these arguments.
	Blocked     string `yaml:"blocked"`
	Unsupported string `yaml:"unsupported"`
	// Hint is the next step after a failed check. It is not part of the profile's digest.
	Hint string `yaml:"hint" json:"-"`
}

// IsBlocked reports whether the output shows that the members' data cannot be moved elsewhere.
func (c *RemovalChecks) IsBlocked(output string) bool {
	return c != nil && MustPattern(c.Blocked).MatchString(output)
}

// IsUnsupported reports whether the output shows that this version has no such checks.
func (c *RemovalChecks) IsUnsupported(output string) bool {
	return c != nil && MustPattern(c.Unsupported).MatchString(output)
}

func (c *RemovalChecks) validate(fieldPath string) []error {
	if c == nil {
		return nil
	}
	errs := slices.Concat(validateDuration(fieldPath+".timeout", c.Timeout), validateRegexp(fieldPath+".blocked", c.Blocked),
		validateRegexp(fieldPath+".unsupported", c.Unsupported))
	if c.DryRun == "" || c.Skip == "" || c.Hint == "" {
		errs = append(errs, errors.New(fieldPath+": the fields \"dryRun\", \"skip\" and \"hint\" are required"))
	}
	return errs
}

// ClusterNameFlag describes a flag of the database's start command that some of its other commands must repeat.
type ClusterNameFlag struct {
	Flag string `yaml:"flag"`
	// Commands is a regular expression for the command lines that need the flag.
	Commands string `yaml:"commands"`
	// Unresolved are the arguments to pass instead if the value is not in the pod template, for example because it comes from a
	// ConfigMap.
	Unresolved []string `yaml:"unresolved"`
}

// RequiredBy reports whether a command needs the flag.
func (c *ClusterNameFlag) RequiredBy(argv []string) bool {
	return c != nil && MustPattern(c.Commands).MatchString(strings.Join(argv, " "))
}

func (c *ClusterNameFlag) validate(fieldPath string) []error {
	if c == nil {
		return nil
	}
	errs := validateRegexp(fieldPath+".commands", c.Commands)
	if c.Flag == "" {
		errs = append(errs, errors.New(fieldPath+".flag is empty"))
	}
	return errs
}

func validateRegexp(fieldPath, pattern string) []error {
	if _, err := regexp.Compile(pattern); err != nil || pattern == "" {
		return []error{fmt.Errorf("%s: %q is not a valid regular expression", fieldPath, pattern)}
	}
	return nil
}

// WithArgument returns a copy of the hook with one more argument.
func (h Hook) WithArgument(argument string) Hook {
	h.Argv = append(slices.Clone(h.Argv), argument)
	return h
}

// ExtractAll returns every match of Value in the output.
func (h Hook) ExtractAll(output string) []string {
	var values []string
	for _, match := range MustPattern(h.Value).FindAllStringSubmatch(output, -1) {
		values = append(values, match[len(match)-1])
	}
	return values
}
