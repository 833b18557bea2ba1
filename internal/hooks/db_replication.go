package hooks

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// Replication says how to read and set the rules of a database that places its voters by rules. Only the rule for data without
// a rule of its own is set.
type Replication struct {
	// Setting is the name of what Set changes, for people.
	Setting string `yaml:"setting" json:"-"`
	// Show prints the rules as CSV (RFC 4180).
	Show Hook `yaml:"show"`
	// Name and Rule are columns: what a rule is for, and its text.
	Name string `yaml:"name"`
	Rule string `yaml:"rule"`
	// Voters are regular expressions with one group, which is the number of voters in a rule. The first match counts. A rule
	// that none of them matches inherits its number from another one.
	Voters []string `yaml:"voters"`
	// OneRegion matches a rule that keeps all voters in one region.
	OneRegion string `yaml:"oneRegion"`
	// Internal matches the names of rules that are not for the users' data.
	Internal string `yaml:"internal"`
	// Default is the name of the rule for data without a rule of its own.
	Default string `yaml:"default"`
	// Fresh is the number of voters that Default has in a new database.
	Fresh int `yaml:"fresh"`
	// Set changes the number of voters of Default to {target} in its Argv.
	Set Hook `yaml:"set"`
}

func (r Replication) check(place string, port int) []error {
	errs := slices.Concat(r.Show.check(place+".show", port), r.Set.checkAbout(place+".set", port))
	for _, expression := range append([]string{r.OneRegion, r.Internal}, r.Voters...) {
		if _, err := regexp.Compile(expression); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", place, err))
		}
	}
	for _, expression := range r.Voters {
		if re, err := regexp.Compile(expression); err == nil && re.NumSubexp() != 1 {
			errs = append(errs, fmt.Errorf("%s.voters: %s must have exactly one capture group", place, expression))
		}
	}
	if r.Name == "" || r.Rule == "" || r.Default == "" || len(r.Voters) == 0 || r.Fresh < 1 {
		errs = append(errs, fmt.Errorf("%s: the fields \"name\", \"rule\", \"voters\", \"default\" and \"fresh\" are required", place))
	}
	return errs
}

// Placement is a command whose value is the number of ranges that would lose their quorum with one region.
type Placement struct {
	Hook `yaml:",inline"`
	// Internal is the number of voters that the database gives its own data, whatever the rules of the users say.
	Internal int `yaml:"internal"`
}

func (h Hooks) checkPlacement(port int) []error {
	if h.Placement == nil {
		return nil
	}
	errs := h.Placement.check("hooks.placement", port)
	if h.Placement.Value == "" || h.Placement.Internal < 1 || h.Replication == nil {
		errs = append(errs, errors.New("hooks.placement requires the fields \"value\" and \"internal\", and hooks.replication must also "+
			"be set"))
	}
	return errs
}

// Voters is a command whose JSON answer lists the members of a database.
type Voters struct {
	Hook `yaml:",inline"`
	Rows string `yaml:"rows"` // as in Table
	// Unless is a column that is true for members without a vote.
	Unless string `yaml:"unless"`
	// Of is the name of the list in messages.
	Of string `yaml:"of"`
}

func (v Voters) check(place string, port int) []error {
	errs := v.Hook.check(place, port)
	if v.Rows == "" || v.Of == "" {
		errs = append(errs, fmt.Errorf("%s: the fields \"rows\" and \"of\" are required", place))
	}
	return errs
}
