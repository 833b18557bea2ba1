package profiles

import (
	"fmt"
	"regexp"
	"slices"
	"time"
)

// HealthTable is a command that must succeed, and the rules that the rows in its output must meet. JSON columns are field paths, such as
// Status.header.member_id. Numbers are kept as text, so that 64-bit IDs lose no precision.
type HealthTable struct {
	// Name describes the rows in messages, such as "members".
	Name string `yaml:"name"`
	// RunOn is oneReplicaPerCluster, the default, everyReplica or leader. With everyReplica, the rows of all replicas form one table,
	// unless each output is a member list. leader requires hooks.leadershipTransfer.query.
	RunOn     string       `yaml:"runOn"`
	Argv      []string     `yaml:"argv"`      // as in Hook
	Container string       `yaml:"container"` // as in Hook
	HTTP      *HTTPRequest `yaml:"http"`      // as in Hook
	Timeout   string       `yaml:"timeout"`   // a Go duration, per check
	// Format is json, csv, lines or keyValue. If it is empty, the output is ignored.
	Format string `yaml:"format"`
	// Rows is the path of the rows in a JSON document, as in OutputShape.
	Rows       string `yaml:"rows"`
	RowOptions `yaml:",inline"`
	// EmptyPattern is a regular expression for output that may have no rows. Otherwise a table without rows fails the check.
	EmptyPattern string `yaml:"emptyPattern"`
	// Key is the column that identifies a row. KeyValue is its value for a replica, with the placeholders of Hook. If KeyValue is set, the
	// table is a member list, and every expected replica must have a row. KeyValue may end in {generation}.
	Key      string `yaml:"key"`
	KeyValue string `yaml:"keyValue"`
	// Partial allows a replica to have any number of rows, including none.
	Partial bool `yaml:"partial"`
	// KeyAfter is a delimiter, such as ://. Only the part of Key after it is compared.
	KeyAfter string `yaml:"keyAfter"`
	// UserBaseKey, if set, overrides Key, KeyValue and KeyAfter with a user base.
	UserBaseKey *struct {
		Key      string `yaml:"key"`
		KeyValue string `yaml:"keyValue"`
		KeyAfter string `yaml:"keyAfter"`
	} `yaml:"userBaseKey" json:"-"`
	// Exact requires exactly one row per expected replica, and no others. Otherwise, other rows are evaluated if their MustBeTrue columns
	// are true and ignored as previous members if not, and a replica's last row is used.
	Exact bool `yaml:"exact"`

	MustBeTrue []string `yaml:"mustBeTrue"`
	MustBeZero []string `yaml:"mustBeZero"` // must be zero in every evaluated row
	// CountsMissing are the MustBeZero columns that count missing data copies. They are non-zero while a cluster is unavailable.
	CountsMissing []string `yaml:"countsMissing"`
	MustBeEmpty   []string `yaml:"mustBeEmpty"` // must be null, false or empty
	// MustAgree are columns that must have the same non-zero value in every row.
	MustAgree []string `yaml:"mustAgree"`
	// SameEverywhere are columns whose values must match, row by row, across the output of all clusters.
	SameEverywhere []string `yaml:"sameEverywhere"`
	// MustBeOneOf has the allowed values of each column.
	MustBeOneOf map[string][]string `yaml:"mustBeOneOf"`
	// MustBeAtMost has the upper limit of each column.
	MustBeAtMost map[string]float64 `yaml:"mustBeAtMost"`
	// MustEqual has the columns that count replicas, and RowCount is the number of rows. Replicas that may be down may or may not be
	// counted.
	MustEqual map[string]ReplicaCount `yaml:"mustEqual"`
	RowCount  ReplicaCount            `yaml:"rowCount"`
	// ExactlyOne is a condition that exactly one row must meet, such as being the leader.
	ExactlyOne RowCondition `yaml:"exactlyOne"`

	// Messages has the message text per column. For MustBeTrue, MustBeZero and MustBeEmpty it describes the failure ("is not healthy"); for
	// MustAgree it names the value ("the leader").
	Messages map[string]string `yaml:"messages"`
	// ReasonColumn is the column that may give the reason for a failure in the same row.
	ReasonColumn string `yaml:"reasonColumn"`
	// How the table shows a quota alarm, if it does.
	QuotaAlarm *QuotaAlarmRule `yaml:"quotaAlarm" json:",omitempty"`
	// MayBeFull tolerates a quota alarm. HealthCheck.AllowingQuotaAlarm sets it.
	MayBeFull bool `yaml:"-" json:"-"`
}

// QuotaAlarmRule describes a health table whose only problem is an exceeded storage quota.
type QuotaAlarmRule struct {
	// Column must match the regular expression Pattern. If it is a list, every entry must.
	Column  string `yaml:"column"`
	Pattern string `yaml:"pattern"`
	// Exempts is the mustBeTrue or mustBeEmpty column whose rule fails because of the alarm.
	Exempts string `yaml:"exempts"`
	// ExitCode is the command's exit code during the alarm.
	ExitCode int `yaml:"exitCode"`
}

func (w *QuotaAlarmRule) validate(fieldPath string, t HealthTable) []error {
	if w == nil {
		return nil
	}
	if _, err := regexp.Compile(w.Pattern); err != nil {
		return []error{fmt.Errorf("%s.pattern: %w", fieldPath, err)}
	}
	if w.Column == "" || w.Pattern == "" || !slices.Contains(slices.Concat(t.MustBeTrue, t.MustBeEmpty), w.Exempts) {
		return []error{fmt.Errorf("%s: the fields \"column\" and \"pattern\" are required. The field \"exempts\" must name a "+
			"column listed in \"mustBeTrue\" or \"mustBeEmpty\"", fieldPath)}
	}
	return nil
}

// Command returns the argv that queries one replica about all members.
func (t HealthTable) Command(host string, port int) []string { return expandArgv(t.Argv, host, port) }

// ExpectedKey returns the value of the Key column for the replica whose stable DNS name is host.
func (t HealthTable) ExpectedKey(host string, port int) string {
	return ExpandPlaceholders(t.KeyValue, host, port)
}

// TimeoutDuration returns the parsed Timeout, which LoadProfile has validated.
func (t HealthTable) TimeoutDuration() time.Duration { return parseDurationOrZero(t.Timeout) }

// Columns returns the columns that CSV output must have.
func (t HealthTable) Columns() []string {
	columns := slices.Concat([]string{t.Key}, t.ruleColumns(), []string{t.ReasonColumn})
	return slices.DeleteFunc(columns, func(column string) bool { return column == "" })
}

func (t HealthTable) validate(fieldPath string, port int) []error {
	errs := slices.Concat(validateInvocation(fieldPath, t.Argv, t.Container, t.HTTP), validateCommand(fieldPath, t.Argv, t.Timeout, port),
		validateMemberName(fieldPath+".keyValue", t.KeyValue, port), t.QuotaAlarm.validate(fieldPath+".quotaAlarm", t),
		t.validateRows(fieldPath, port), t.validateRules(fieldPath, port))
	if t.Name == "" {
		errs = append(errs, fmt.Errorf("%s: the field \"name\" is required", fieldPath))
	}
	if !slices.Contains([]string{"", RunOnOneReplicaPerCluster, RunOnEveryReplica, RunOnLeader}, t.RunOn) {
		errs = append(errs, fmt.Errorf("%s.runOn: %q is not %q, %q or %q", fieldPath, t.RunOn, RunOnOneReplicaPerCluster,
			RunOnEveryReplica, RunOnLeader))
	}
	for column := range t.Messages {
		if !slices.Contains(t.Columns(), column) {
			errs = append(errs, fmt.Errorf("%s.messages: no rule uses column %q", fieldPath, column))
		}
	}
	return errs
}
