// Package dbimport is the protocol of a profile's import.run, which copies a database from a running server (docs/decisions/postgresql.md).
// The command runs in the leader, and reads the source's Secret from standard input, as one line of JSON. The package is pure.
package dbimport

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbconfig"
)

// FormatVersion is the version of Report, and of a Request that has neither Options nor SkipRefresh.
const FormatVersion = "1.0"

// OptionsVersion is the version of any other Request, unless it has an option that needs LatestVersion.
const OptionsVersion = "1.1"

// LatestVersion adds the exclusion of rows and functions, and unlimited WAL.
const LatestVersion = "1.2"

// SecretName returns the name of the Secret with the source's address and credentials.
func SecretName(deployment string) string { return deployment + "-import" }

// Operation selects the response.
type Operation string

// The operations.
const (
	Status Operation = "status" // returns a Report
	Check  Operation = "check"  // returns a Proposal for the action, and changes nothing
	Run    Operation = "run"    // starts or polls the action, and returns an archive.Job whose last message is the result
)

// Action is what the user has asked for.
type Action string

// The actions.
const (
	Start   Action = "start"
	Cutover Action = "cutover"
	Abort   Action = "abort"
)

// Request is the value of {request}.
type Request struct {
	FormatVersion string    `json:"format_version"`
	Operation     Operation `json:"operation"`
	Action        Action    `json:"action,omitempty"`
	// Database is the name in this deployment. SourceDatabase is the name in the source, if that differs.
	Database       string `json:"database,omitempty"`
	SourceDatabase string `json:"source_database,omitempty"`
	FullComparison bool   `json:"full_comparison,omitempty"`
	// SkipSource lets an abort, or a cutover that has decided, leave the source as it is.
	SkipSource bool `json:"skip_source,omitempty"`
	// Options apply to Start. If they are omitted, an import that exists keeps its own.
	Options Options `json:"options,omitzero"`
	// SkipRefresh has the materialised views that a Cutover leaves unpopulated.
	SkipRefresh []string `json:"skip_refresh,omitempty"`
	// DeclaredRoles are those of spec.roles, which an Abort keeps.
	DeclaredRoles []string `json:"declared_roles,omitempty"`
	// StatementsDigest identifies the approved Proposal.Statements. A job runs no other statement that changes the source.
	StatementsDigest string `json:"statements_digest,omitempty"`
	// ID names the caller. A new one starts the job again if it has ended.
	ID string `json:"id,omitempty"`
}

// Options change what is copied. The names are the source's.
type Options struct {
	ExcludeSchemas    []string          `json:"exclude_schemas,omitempty"`
	ExcludeTables     []string          `json:"exclude_tables,omitempty"`
	ExcludeExtensions []string          `json:"exclude_extensions,omitempty"`
	RenameRoles       map[string]string `json:"rename_roles,omitempty"`
	// These need LatestVersion.
	ExcludeTableData  []string `json:"exclude_table_data,omitempty"`
	ExcludeFunctions  []string `json:"exclude_functions,omitempty"`
	AllowUnlimitedWAL bool     `json:"allow_unlimited_wal,omitempty"`
}

// Normalise sorts the lists, so that equal options compare equal, and adds renames of the form OLD=NEW.
func (o *Options) Normalise(renames []string) error {
	for _, names := range []*[]string{&o.ExcludeSchemas, &o.ExcludeTables, &o.ExcludeExtensions, &o.ExcludeTableData, &o.ExcludeFunctions} {
		slices.Sort(*names)
		*names = slices.Compact(*names)
	}
	for _, text := range renames {
		from, to, _ := strings.Cut(text, "=")
		if err := cmp.Or(ValidateName(from), ValidateName(to)); err != nil {
			return fmt.Errorf("%q is not of the form OLD=NEW: %w", text, err)
		}
		if _, isRepeated := o.RenameRoles[from]; isRepeated || from == to {
			return fmt.Errorf("role %q must get exactly one new name", from)
		}
		if o.RenameRoles == nil {
			o.RenameRoles = map[string]string{}
		}
		o.RenameRoles[from] = to
	}
	return nil
}

func (r Request) version() string {
	if o := r.Options; len(o.ExcludeTableData)+len(o.ExcludeFunctions) > 0 || o.AllowUnlimitedWAL {
		return LatestVersion
	}
	if reflect.ValueOf(r.Options).IsZero() && len(r.SkipRefresh) == 0 {
		return FormatVersion
	}
	return OptionsVersion
}

// maxNameBytes is a limit of quorate. A database may have a lower one.
const maxNameBytes = 63

// ValidateName fails for a name that the protocol cannot carry.
func ValidateName(name string) error {
	if name == "" || len(name) > maxNameBytes || name != strings.TrimSpace(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return fmt.Errorf("a name must have 1 to %d bytes, no control characters, and no spaces at its ends", maxNameBytes)
	}
	return nil
}

// Hook returns the profile's command for one operation of the request.
func (r Request) Hook(spec *profiles.Import, operation Operation) profiles.Hook {
	r.FormatVersion, r.Operation = r.version(), operation
	return dbconfig.WithJSON(spec.Run, profiles.PlaceholderRequest, r)
}

// Proposal says what an action would do.
type Proposal struct {
	// FormatVersion is the latest version of Request that the command understands. It is empty for 1.0.
	FormatVersion string `json:"format_version,omitempty"`
	// Summary is empty if there is nothing to do.
	Summary string `json:"summary"`
	// Continues is true if the action finishes or undoes an earlier one. It then needs no healthy database, and ignores a pause.
	Continues bool       `json:"continues"`
	Obstacles []Obstacle `json:"obstacles"`
	Notes     []string   `json:"notes"`
	// Statements are all those that may change the source.
	Statements []string `json:"statements"`
}

// Obstacle is a reason why the action cannot run.
type Obstacle struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Remedy  string `json:"remedy"`
}

// Job is an approved action.
type Job struct {
	Request    Request  `json:"request"`
	Statements []string `json:"statements,omitempty"`
	Continues  bool     `json:"continues,omitempty"`
}

// Understands reports whether the command has considered all of the request. An earlier one would ignore an exclusion.
func (p Proposal) Understands(r Request) bool {
	return r.version() <= cmp.Or(p.FormatVersion, FormatVersion)
}

// Approve returns the job that performs the proposal.
func (p Proposal) Approve(r Request) *Job {
	sum := sha256.Sum256([]byte(strings.Join(p.Statements, "\x00")))
	r.FormatVersion, r.Operation, r.StatementsDigest = r.version(), Run, hex.EncodeToString(sum[:])
	return &Job{r, p.Statements, p.Continues}
}

// ParseProposal fails if the obstacles are missing, so that other output cannot pass for "none".
func ParseProposal(stdout string) (p Proposal, err error) {
	if err = json.Unmarshal([]byte(stdout), &p); err == nil && p.Obstacles == nil {
		err = errors.New(`it has no key "obstacles"`)
	}
	return p, invalidOutput(err)
}

// State is the state of an import.
type State string

// The states that code refers to. docs/guides/postgres-import.md lists all.
const (
	Running   State = "running"
	Copying   State = "copying"
	Stalled   State = "stalled"
	Following State = "following"
	Done      State = "done"
)

// Import is the status of one import. A figure is nil if it is unknown.
type Import struct {
	Database string `json:"database"`
	Source   string `json:"source"`
	State    State  `json:"state"`
	Message  string `json:"message"`
	// Next is the command to run next, if any.
	Next string `json:"next"`
	// LogPattern is a regular expression for the error of a stalled import in the leader's log. Its groups describe the error.
	LogPattern   string `json:"log_pattern,omitempty"`
	Tables       *int64 `json:"tables,omitempty"`
	CopiedTables *int64 `json:"copied_tables,omitempty"`
	SizeBytes    *int64 `json:"size_bytes,omitempty"`
	SourceBytes  *int64 `json:"source_bytes,omitempty"`
	// LagBytes is the source's log that the target has yet to confirm, and RetainedBytes the log that the source keeps for the import.
	LagBytes      *int64 `json:"lag_bytes,omitempty"`
	RetainedBytes *int64 `json:"retained_bytes,omitempty"`
}

// IsAdvancing reports whether the import is becoming complete without the user.
func (i Import) IsAdvancing() bool { return i.State == Running || i.State == Copying }

// WithErrorFrom adds the last error that LogPattern finds in the leader's log to the message, and removes the pattern.
func (i Import) WithErrorFrom(log string) Import {
	if pattern, err := regexp.Compile(i.LogPattern); err == nil && i.LogPattern != "" {
		if found := pattern.FindAllStringSubmatch(log, -1); len(found) > 0 {
			groups := slices.DeleteFunc(found[len(found)-1][1:], func(group string) bool { return group == "" })
			i.Message += ". The last error: " + strings.Join(groups, ", ")
		}
	}
	i.LogPattern = ""
	return i
}

// IsComplete reports whether the target has all rows, except the latest changes.
func (i Import) IsComplete() bool { return i.State == Following || i.State == Done }

// Report is the response to Status, and the JSON output of `quorate import status`.
type Report struct {
	FormatVersion string   `json:"format_version"`
	Imports       []Import `json:"imports"`
}

// IsWorthWaitingFor counts the consecutive reports with a stalled import, and reports false at the limit, whatever the other imports do.
func (r Report) IsWorthWaitingFor(stalled *int, limit int) bool {
	if slices.ContainsFunc(r.Imports, func(i Import) bool { return i.State == Stalled }) {
		*stalled++
		return *stalled < limit
	}
	*stalled = 0
	return slices.ContainsFunc(r.Imports, Import.IsAdvancing)
}

// ParseReport fails if the imports are missing.
func ParseReport(stdout string) (r Report, err error) {
	if err = json.Unmarshal([]byte(stdout), &r); err == nil && r.Imports == nil {
		err = errors.New(`it has no key "imports"`)
	}
	r.FormatVersion = FormatVersion
	return r, invalidOutput(err)
}

func invalidOutput(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the output of import.run is invalid: %w", err)
}
