package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// PlaceholderConfiguration stands for the topology's database configuration, as one JSON object.
const PlaceholderConfiguration = "{configuration}"

// Configuration describes settings that are stored in the database itself, and therefore reach all replicas at once.
type Configuration struct {
	// Compare runs in every running replica, and prints how the stored configuration differs from {configuration}, what is invalid in
	// it, and which restarts the replica needs.
	Compare Hook `yaml:"compare"`
	// Apply stores {configuration}. It runs in one running replica, which need not be ready.
	Apply Hook `yaml:"apply"`
	// Restart restarts the database process of the replica in which it runs. It is required if Compare can ask for a restart.
	Restart *Hook `yaml:"restart"`
	// Parameters are the rules for spec.parameters. Each sees one parameter as NAME=VALUE.
	Parameters []ValueRule `yaml:"parameters"`
	// ClientAuthentication are the rules for the entries of spec.clientAuthentication. Without any, that field is not supported.
	ClientAuthentication []ValueRule `yaml:"clientAuthentication"`
	// Sized are the parameters that `quorate init` writes for a profile with built-in manifests. They are not part of the digest.
	Sized []SizedParameter `yaml:"sized" json:"-"`
	// FailoverSeconds is the range of spec.failoverTimeout. Without it, that field is not supported.
	FailoverSeconds *FailoverSeconds `yaml:"failoverSeconds" json:"-"`
	// MaxSynchronousStandbys is the highest value of spec.synchronousStandbys. Without it, that field is not supported.
	MaxSynchronousStandbys int `yaml:"maxSynchronousStandbys" json:"-"`
	// LogicalReplication enables spec.logicalReplication. hooks.diagnosis must then report the slots that a disruption would lose.
	LogicalReplication bool `yaml:"logicalReplication" json:"-"`
	// Accounts enables spec.databases and spec.roles. It is not part of the digest, because an earlier topology has neither.
	Accounts *Accounts `yaml:"accounts" json:"-"`
}

// FailoverSeconds limits spec.failoverTimeout.
type FailoverSeconds struct {
	Min int `yaml:"min"`
	Max int `yaml:"max"`
	// Recommended is the default.
	Recommended int `yaml:"recommended"`
	// Setting is the name under which configuration.compare reports a change of the timeout, in seconds.
	Setting string `yaml:"setting" json:"-"`
}

// SizedParameter is a database parameter whose value is a share of the memory limit or of the volume. Set one of the percentages.
type SizedParameter struct {
	Name           string `yaml:"name"`
	MemoryPercent  int64  `yaml:"memoryPercent"`
	StoragePercent int64  `yaml:"storagePercent"`
	// MinMiB and MaxMiB bound the value, unless they are 0.
	MinMiB int64 `yaml:"minMiB"`
	MaxMiB int64 `yaml:"maxMiB"`
	// Unit follows the number of MiB, as the database spells it.
	Unit string `yaml:"unit"`
}

// Value returns the parameter's value for a memory limit and a volume size in bytes.
func (p SizedParameter) Value(memory, storage int64) string {
	size := max(p.MinMiB, (memory>>20*p.MemoryPercent+storage>>20*p.StoragePercent)/100)
	return strconv.FormatInt(min(size, cmp.Or(p.MaxMiB, size)), 10) + p.Unit
}

// ValueRule refuses a value in a topology, or warns about it.
type ValueRule struct {
	// Refuse is a regular expression for the values to refuse.
	Refuse string `yaml:"refuse"`
	// Warn replaces Refuse for values that are valid, but probably a mistake.
	Warn string `yaml:"warn" json:",omitempty"`
	// Unless is an optional regular expression for the exceptions.
	Unless string `yaml:"unless"`
	// Reason is shown to the user.
	Reason string `yaml:"reason"`
}

// RefusalReason returns the reason of the first rule that refuses a value, or "". The rules must be valid.
func RefusalReason(rules []ValueRule, value string) string {
	return firstReason(rules, value, func(r ValueRule) string { return r.Refuse })
}

// WarningReason is RefusalReason for the rules that warn.
func WarningReason(rules []ValueRule, value string) string {
	return firstReason(rules, value, func(r ValueRule) string { return r.Warn })
}

func firstReason(rules []ValueRule, value string, patternOf func(ValueRule) string) string {
	matches := func(pattern string) bool { return pattern != "" && regexp.MustCompile(pattern).MatchString(value) }
	for _, r := range rules {
		if matches(patternOf(r)) && !matches(r.Unless) {
			return r.Reason
		}
	}
	return ""
}

func (c *Configuration) validate(fieldPath string, port int) []error {
	if c == nil {
		return nil
	}
	var errs []error
	for name, hook := range map[string]Hook{".compare": c.Compare, ".apply": c.Apply} {
		errs = append(errs, hook.WithPlaceholders(PlaceholderConfiguration, "").validate(fieldPath+name, port)...)
		if hook.HTTP != nil || !usesPlaceholder(PlaceholderConfiguration, hook.Argv...) {
			errs = append(errs, errors.New(fieldPath+name+": argv must contain "+PlaceholderConfiguration))
		}
	}
	if s := c.FailoverSeconds; s != nil && (s.Min < 1 || s.Recommended < s.Min || s.Max < s.Recommended) {
		errs = append(errs, errors.New(fieldPath+".failoverSeconds: min, recommended and max must be positive, and in that order"))
	}
	if c.Restart != nil {
		errs = append(errs, c.Restart.validate(fieldPath+".restart", port)...)
	}
	return slices.Concat(errs, validateValueRules(fieldPath+".parameters", c.Parameters),
		validateValueRules(fieldPath+".clientAuthentication", c.ClientAuthentication))
}

func validateValueRules(fieldPath string, rules []ValueRule) (errs []error) {
	for i, r := range rules {
		at := fmt.Sprintf("%s[%d]", fieldPath, i)
		errs = slices.Concat(errs, validateRegexp(at+".refuse", cmp.Or(r.Refuse, "^")), validateRegexp(at+".warn", cmp.Or(r.Warn, "^")),
			validateRegexp(at+".unless", cmp.Or(r.Unless, "^")))
		if (r.Refuse == "") == (r.Warn == "") || r.Reason == "" {
			errs = append(errs, errors.New(at+`: the field "reason" is required, and either "refuse" or "warn"`))
		}
	}
	return errs
}
