package diagnosis

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

const full = `{"code": "volume-full", "message": "its volume\nis full", "next": "expand it", "replica": "other/db-9"}`

func mustParse(t *testing.T, cluster, fields string) Report {
	t.Helper()
	r, err := ParseReport(regions.ReplicaID{Cluster: cluster, Pool: "db"}, `{"format_version": "1.0"`+fields+`}`)
	assert.NilError(t, err)
	return r
}

func TestReportSpeaksOnlyOfItsReplica(t *testing.T) {
	t.Parallel()
	r := mustParse(t, "eu1", `, "volume": {"used_bytes": 9, "capacity_bytes": 10}, "findings": [`+full+`, `+full+`]`)
	assert.Equal(t, *r.Volume, Usage{9, 10})
	findings := Reports{r}.Findings()
	assert.Assert(t, len(findings) == 1 && findings[0].Replica == r.Replica && !strings.Contains(findings[0].Message, "\n"), findings)
}

func TestInvalidReports(t *testing.T) {
	t.Parallel()
	for _, output := range []string{
		"Traceback", "{}", `{"format_version": "2.0"}`, `{"format_version": "1.0", "writable": false}`,
		`{"format_version": "1.0", "cause": ` + full + `}`, `{"format_version": "1.0", "findings": [{"code": "a\"} 1"}]}`,
		`{"format_version": "1.0", "findings": [` + strings.Repeat(full+",", maxFindings) + full + `]}`,
	} {
		_, err := ParseReport(regions.ReplicaID{}, output)
		assert.Check(t, err != nil, output)
	}
}

func TestWritable(t *testing.T) {
	t.Parallel()
	unknown, serving := mustParse(t, "a", ""), mustParse(t, "b", `, "writable": true`)
	leaderless := mustParse(t, "c", `, "writable": false, "cause": {"code": "no-leader"}`)
	broken := mustParse(t, "d", `, "writable": false, "cause": `+full+`, "findings": [`+full+`]`)

	writable, cause := Reports{unknown}.Writable()
	assert.Assert(t, writable == nil && cause == nil)
	writable, cause = Reports{leaderless, serving}.Writable()
	assert.Assert(t, *writable && cause == nil)
	for _, reports := range []Reports{{unknown, leaderless, broken}, {broken, leaderless}} {
		writable, cause = reports.Writable()
		assert.Assert(t, !*writable && cause.Code == "volume-full" && cause.Replica == broken.Replica)
	}
}
