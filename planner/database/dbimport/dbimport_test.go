package dbimport

import (
	"encoding/json"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

func TestRequestFormat(t *testing.T) {
	t.Parallel()
	spec := &profiles.Import{Run: profiles.Hook{Argv: []string{profiles.PlaceholderRequest}}}
	job := Proposal{Statements: []string{"a", "b"}}.Approve(Request{
		Action: Cutover, Database: "{host}", SourceDatabase: "old", FullComparison: true, SkipSource: true, ID: "run",
	})
	assert.DeepEqual(t, job.Request.Hook(spec, Run).Command("elsewhere", 1), []string{
		`{"format_version":"1.0","operation":"run","action":"cutover","database":"\u007bhost}","source_database":"old",` +
			`"full_comparison":true,"skip_source":true,` +
			`"statements_digest":"59b271ae1bbcb1d31d41929817f4b16fb439eb4f31520b5ad1d5ce98920a7138","id":"run"}`,
	})
}

func TestReportFormat(t *testing.T) {
	t.Parallel()
	const text = `{"format_version":"1.0","imports":[{"database":"shop","source":"old:5432/shop","state":"copying","message":"",` +
		`"next":"","tables":2,"copied_tables":0,"size_bytes":3,"source_bytes":4,"lag_bytes":0,"retained_bytes":5}]}`
	report, err := ParseReport(text)
	assert.NilError(t, err)
	written, err := json.Marshal(report)
	assert.NilError(t, err)
	assert.Equal(t, string(written), text)
}

func TestOtherOutputIsNoResult(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "{}", "null", `{"obstacles":null,"imports":null}`, "[]"} {
		_, proposalErr := ParseProposal(text)
		_, reportErr := ParseReport(text)
		assert.Check(t, proposalErr != nil && reportErr != nil, text)
	}
}

func TestNames(t *testing.T) {
	t.Parallel()
	for name, isValid := range map[string]bool{
		`o"dd 'name'`: true, "": false, "a\nb": false, " a": false, strings.Repeat("é", 32): false,
	} {
		assert.Check(t, (ValidateName(name) == nil) == isValid, name)
	}
}

func TestOptions(t *testing.T) {
	t.Parallel()
	spec := &profiles.Import{Run: profiles.Hook{Argv: []string{profiles.PlaceholderRequest}}}
	r := Request{Options: Options{
		ExcludeSchemas: []string{"b", "a", "b"}, ExcludeTables: []string{"s.t"}, ExcludeExtensions: []string{"e"},
	}}
	assert.NilError(t, r.Options.Normalise([]string{"old=new=er"}))
	r.SkipRefresh = []string{"s.v"}
	assert.DeepEqual(t, r.Hook(spec, Check).Command("", 1), []string{
		`{"format_version":"1.1","operation":"check","options":{"exclude_schemas":["a","b"],"exclude_tables":["s.t"],` +
			`"exclude_extensions":["e"],"rename_roles":{"old":"new=er"}},"skip_refresh":["s.v"]}`,
	})
	for _, r := range []Request{r, {SkipRefresh: r.SkipRefresh}} {
		assert.Check(t, !Proposal{}.Understands(r) && Proposal{FormatVersion: OptionsVersion}.Understands(r))
	}
	for key, o := range map[string]Options{
		`"exclude_table_data":["s.t"]`: {ExcludeTableData: []string{"s.t", "s.t"}}, `"allow_unlimited_wal":true`: {AllowUnlimitedWAL: true},
		`"exclude_functions":["s.f"]`: {ExcludeFunctions: []string{"s.f", "s.f"}},
	} {
		assert.NilError(t, o.Normalise(nil))
		r := Request{Options: o}
		assert.Equal(t, r.Hook(spec, Check).Command("", 1)[0], `{"format_version":"1.2","operation":"check","options":{`+key+`}}`)
		assert.Check(t, !Proposal{FormatVersion: OptionsVersion}.Understands(r) && Proposal{FormatVersion: LatestVersion}.Understands(r))
	}
	var plain Request
	assert.Check(t, plain.Options.Normalise(nil) == nil && Proposal{}.Understands(plain))
	for _, renames := range [][]string{{"a"}, {"a="}, {"=b"}, {"a=a"}, {"a=b", "a=c"}, {"a=" + strings.Repeat("b", 64)}} {
		assert.Check(t, new(Options).Normalise(renames) != nil, renames)
	}
}

func TestWaitEndsWhenAnImportStaysStalled(t *testing.T) {
	t.Parallel()
	stalled := 0
	for i, c := range []struct {
		states []State
		waits  bool
	}{
		{[]State{Copying}, true},
		{[]State{Stalled}, true},
		{[]State{Copying}, true},
		{[]State{Stalled}, true},
		{[]State{Copying, Stalled}, false},
		{[]State{Following}, false},
	} {
		var r Report
		for _, state := range c.states {
			r.Imports = append(r.Imports, Import{State: state})
		}
		assert.Check(t, r.IsWorthWaitingFor(&stalled, 2) == c.waits, i)
	}
}

func TestErrorFromTheLog(t *testing.T) {
	t.Parallel()
	stalled := Import{Message: "stalled", LogPattern: `E: (first)|E: (\w+) in (\w+)`}
	found := stalled.WithErrorFrom("E: first\nE: conflict in orders\n")
	assert.Check(t, strings.HasSuffix(found.Message, "conflict, orders") && found.LogPattern == "", found)
	assert.DeepEqual(t, stalled.WithErrorFrom(""), Import{Message: "stalled"})
	assert.DeepEqual(t, Import{LogPattern: "("}.WithErrorFrom("("), Import{})
}
