package hooks

import (
	"fmt"
	"regexp"
	"slices"
	"time"
)

// The output formats of a table.
const (
	FormatCSV  = "csv"  // RFC 4180: a header line and one row per member
	FormatJSON = "json" // one JSON document with a list of objects (RFC 8259)
)

// Table is a command that prints what the database knows about its members, one row each, together with the rules by which the
// rows are judged. Columns of JSON rows are fields; nested ones are separated by dots (Status.header.member_id). Numbers stay
// as they are written, so that no 64-bit ID loses digits.
type Table struct {
	// Name says in messages what the rows are, for example members.
	Name    string   `yaml:"name"`
	Argv    []string `yaml:"argv"`    // as in Hook
	Timeout string   `yaml:"timeout"` // a Go duration, the time limit of one check
	Format  string   `yaml:"format"`  // FormatCSV or FormatJSON
	// Rows is the path of the list in a JSON document; empty: the document is the list.
	Rows string `yaml:"rows"`
	// Key is the column that identifies a member. KeyValue is its value for a replica, with the placeholders of Hook. Every
	// expected replica must have a row.
	Key      string `yaml:"key"`
	KeyValue string `yaml:"keyValue"`
	// KeyAfter is the text before the part of Key that counts, such as :// in a URL.
	KeyAfter string `yaml:"keyAfter"`
	// OwnKey replaces the three with manifests of the user's own; nil: they hold there too.
	OwnKey *struct {
		Key      string `yaml:"key"`
		KeyValue string `yaml:"keyValue"`
		KeyAfter string `yaml:"keyAfter"`
	} `yaml:"ownKey" json:"-"`
	// Exact forbids rows other than those of the expected replicas, and two rows for one of them. Without it, other rows count
	// as long as their True columns are true; if not, they are former members. If a replica has two rows, the last one counts.
	Exact bool `yaml:"exact"`

	True []string `yaml:"mustBeTrue"`
	Zero []string `yaml:"mustBeZero"` // a number; zero or missing in every row that counts
	// Missed are those columns of Zero that count what members lack. They are not zero while some members are away with their
	// whole cluster.
	Missed []string `yaml:"countsMissing"`
	Empty  []string `yaml:"mustBeEmpty"` // missing, null, false, or without content
	// Agree are columns that must have the same value in every row, and the value must be neither missing nor zero.
	Agree []string `yaml:"mustAgree"`
	// Same are columns whose values, row by row, must be the same in the answers of all clusters.
	Same []string `yaml:"sameEverywhere"`

	// Words are the words for a column in messages. For a column in True, Zero or Empty they say what is wrong with the member
	// if the rule is broken (is not healthy), and for one in Agree they say what the column is (the leader).
	Words map[string]string `yaml:"words"`
	// Because is the column that may say why a rule is broken in the same row.
	Because string `yaml:"because"`
	// WhileFull says how the table shows that the database takes no writes for lack of space; nil: it does not.
	WhileFull *WhileFull `yaml:"whileFull" json:",omitempty"`
	// MayBeFull: that alone breaks no rule (Gate.WhileFull).
	MayBeFull bool `yaml:"-" json:"-"`
}

// WhileFull is how a table looks while the database is full, and has no other trouble.
type WhileFull struct {
	// Column matches the regular expression Says. If it is a list, every entry does.
	Column string `yaml:"column"`
	Says   string `yaml:"says"`
	// Excuses is the column of True or Empty whose rule is broken because of that.
	Excuses string `yaml:"excuses"`
	// ExitCode is the one with which the command ends then.
	ExitCode int `yaml:"exitCode"`
}

func (w *WhileFull) check(place string, t Table) []error {
	if w == nil {
		return nil
	}
	if _, err := regexp.Compile(w.Says); err != nil {
		return []error{fmt.Errorf("%s.says: %w", place, err)}
	}
	if w.Column == "" || w.Says == "" || !slices.Contains(slices.Concat(t.True, t.Empty), w.Excuses) {
		return []error{fmt.Errorf("%s: the fields \"column\" and \"says\" are required. The field \"excuses\" must name a column listed "+
			"in \"mustBeTrue\" or \"mustBeEmpty\"", place)}
	}
	return nil
}

// Command returns the argument vector that asks one replica about all members.
func (t Table) Command(host string, port int) []string { return expandAll(t.Argv, host, port) }

// Expected returns the value of column Key for the replica with that stable name.
func (t Table) Expected(host string, port int) string {
	return ExpandPlaceholders(t.KeyValue, host, port)
}

// TimeoutDuration returns Timeout, which is valid in a profile from LoadProfile.
func (t Table) TimeoutDuration() time.Duration { return mustDuration(t.Timeout) }

// Columns returns the columns that a CSV answer must have.
func (t Table) Columns() []string {
	columns := slices.Concat([]string{t.Key}, t.True, t.Zero, t.Empty, t.Agree, t.Same)
	if t.Because != "" {
		columns = append(columns, t.Because)
	}
	return columns
}

func (t Table) check(place string, port int) []error {
	errs := checkCommand(place, t.Argv, t.Timeout, port)
	errs = append(errs, checkPlaceholders(place+".keyValue", t.KeyValue, port)...)
	errs = append(errs, t.WhileFull.check(place+".whileFull", t)...)
	if t.Format != FormatCSV && t.Format != FormatJSON {
		errs = append(errs, fmt.Errorf("%s.format: %q is neither %q nor %q", place, t.Format, FormatCSV, FormatJSON))
	}
	if t.Format == FormatCSV && t.Rows != "" {
		errs = append(errs, fmt.Errorf("%s.rows is not allowed with format \"%s\"", place, FormatCSV))
	}
	if t.Name == "" || t.Key == "" || t.KeyValue == "" {
		errs = append(errs, fmt.Errorf("%s: the fields \"name\", \"key\" and \"keyValue\" are required", place))
	}
	if len(t.True)+len(t.Zero)+len(t.Empty)+len(t.Agree)+len(t.Same) == 0 && !t.Exact {
		errs = append(errs, fmt.Errorf("%s: at least one rule is required (exact, mustBeTrue, mustBeZero, mustBeEmpty, mustAgree, "+
			"sameEverywhere)", place))
	}
	for column := range t.Words {
		if !slices.Contains(t.Columns(), column) {
			errs = append(errs, fmt.Errorf("%s.words: no rule uses column %q", place, column))
		}
	}
	return errs
}
