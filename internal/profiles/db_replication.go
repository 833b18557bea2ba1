package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// Replication describes how to read and set a database's replication rules. quorate only sets the default rule.
//
// Parents and Constraints are not part of a built-in profile's digest. They change no command, and a saved plan is checked against the
// current rules when it is applied.
type Replication struct {
	// Setting is the display name of what Set changes.
	Setting string `yaml:"setting" json:"-"`
	// Show prints the rules as CSV (RFC 4180).
	Show Hook `yaml:"show"`
	// Name and Rule are the columns with a rule's target and its text.
	Name string `yaml:"name"`
	Rule string `yaml:"rule"`
	// Voters are regular expressions whose single group captures a rule's voter count. Each is a field that a rule inherits unless
	// it sets it, and the first field with a value is used.
	Voters []string `yaml:"voters"`
	// OneRegion matches a rule that keeps all voters in one region.
	OneRegion string `yaml:"oneRegion"`
	// Internal matches the names of rules for system data.
	Internal string `yaml:"internal"`
	// Parents say which rule another inherits from. The first match is used; without one, the parent is Default.
	Parents []RuleParent `yaml:"parents" json:"-"`
	// Constraints describes the placement constraints in a rule's text.
	Constraints *ConstraintSyntax `yaml:"constraints" json:"-"`
	// Default is the name of the default rule.
	Default string `yaml:"default"`
	// InitialVoters is the voter count of Default in a new database.
	InitialVoters int `yaml:"initialVoters"`
	// Set changes the voter count of Default to {target}.
	Set Hook `yaml:"set"`
}

// RuleParent derives the name of a rule's parent from the rule's name.
type RuleParent struct {
	// Match is a regular expression for the rule's name.
	Match string `yaml:"match"`
	// Parent is the parent's name, in which ${1} is the first group of Match.
	Parent string `yaml:"parent"`
}

// ConstraintSyntax has the regular expressions that parse placement constraints. A constraint that they cannot parse may confine its
// replicas to any one zone.
type ConstraintSyntax struct {
	// Fields each capture the value of one field with constraints. A rule inherits each field that it does not set.
	Fields []string `yaml:"fields"`
	// All matches a value that applies to all replicas, and captures its comma-separated terms.
	All string `yaml:"all"`
	// Counted matches each part of any other value, and captures its comma-separated terms and its number of replicas.
	Counted string `yaml:"counted"`
	// Term matches a term. Its groups capture a prohibition mark, a region and an availability zone, and are empty if absent.
	Term string `yaml:"term"`
}

func (c *ConstraintSyntax) validate(fieldPath string) []error {
	if c == nil {
		return nil
	}
	var errs []error
	check := func(field, expression string, groups int) {
		if re, err := regexp.Compile(expression); err != nil {
			errs = append(errs, fmt.Errorf("%s.%s: %w", fieldPath, field, err))
		} else if re.NumSubexp() != groups {
			errs = append(errs, fmt.Errorf("%s.%s: the number of capture groups must be %d, not %d", fieldPath, field, groups,
				re.NumSubexp()))
		}
	}
	if len(c.Fields) == 0 {
		errs = append(errs, fmt.Errorf("%s: the field \"fields\" is required", fieldPath))
	}
	for _, field := range c.Fields {
		check("fields", field, 1)
	}
	check("all", c.All, 1)
	check("counted", c.Counted, 2)
	check("term", c.Term, 3)
	return errs
}

func (r Replication) validate(fieldPath string, port int) []error {
	errs := slices.Concat(r.Show.validate(fieldPath+".show", port), r.Set.validateWithTarget(fieldPath+".set", port))
	errs = append(errs, r.Constraints.validate(fieldPath+".constraints")...)
	expressions := append([]string{r.OneRegion, r.Internal}, r.Voters...)
	for _, p := range r.Parents {
		if expressions = append(expressions, p.Match); p.Match == "" || p.Parent == "" {
			errs = append(errs, fmt.Errorf("%s.parents: the fields \"match\" and \"parent\" are required", fieldPath))
		}
	}
	for _, expression := range expressions {
		if _, err := regexp.Compile(expression); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", fieldPath, err))
		}
	}
	for _, expression := range r.Voters {
		if re, err := regexp.Compile(expression); err == nil && re.NumSubexp() != 1 {
			errs = append(errs, fmt.Errorf("%s.voters: %s must have exactly one capture group", fieldPath, expression))
		}
	}
	if r.Name == "" || r.Rule == "" || r.Default == "" || len(r.Voters) == 0 || r.InitialVoters < 1 {
		errs = append(errs, fmt.Errorf("%s: the fields \"name\", \"rule\", \"voters\", \"default\" and \"initialVoters\" are required",
			fieldPath))
	}
	return errs
}

// RangePlacementQuery is a command that counts the ranges that would lose quorum if one region failed.
type RangePlacementQuery struct {
	Hook `yaml:",inline"`
	// Internal is the voter count of system ranges, unless the database reports rules for them.
	Internal int `yaml:"internal"`
}

func (h Hooks) validatePlacement(port int) []error {
	if h.Placement == nil {
		return nil
	}
	errs := h.Placement.validate("hooks.placement", port)
	if h.Placement.Value == "" || h.Placement.Internal < 1 || h.Replication == nil {
		errs = append(errs, errors.New("hooks.placement requires the fields \"value\" and \"internal\", and hooks.replication must also "+
			"be set"))
	}
	return errs
}

// VoterCountQuery is a command that lists the database's members, to count the voters.
type VoterCountQuery struct {
	Hook `yaml:",inline"`
	// Format is as in HealthTable, and defaults to json.
	Format     string `yaml:"format"`
	Rows       string `yaml:"rows"` // as in HealthTable
	RowOptions `yaml:",inline"`
	// Unless is a column that is true for non-voting members.
	Unless string `yaml:"unless"`
	// Description is the name of the list in messages.
	Description string `yaml:"description"`
}

// Shape returns the fields that describe the output.
func (v VoterCountQuery) Shape() OutputShape {
	return OutputShape{cmp.Or(v.Format, FormatJSON), v.Rows, v.RowOptions}
}

func (v VoterCountQuery) validate(fieldPath string, port int) []error {
	errs := append(v.Hook.validate(fieldPath, port), v.Shape().validate(fieldPath, port, false)...)
	if v.Description == "" {
		errs = append(errs, fmt.Errorf("%s: the field \"description\" is required", fieldPath))
	}
	return errs
}
