package dbimport

import (
	"encoding/json"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/hooks"
)

func TestRequestFormat(t *testing.T) {
	t.Parallel()
	spec := &hooks.Import{Run: hooks.Hook{Argv: []string{hooks.PlaceholderRequest}}}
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
