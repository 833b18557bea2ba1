package archive

import (
	"encoding/json"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

func TestRequestFormat(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Spec: regions.Spec{
		Archive: &regions.Archive{Repository: map[string]string{"path": "/db"}, Secret: "s3", RetentionDays: 7},
	}}
	request := Request{
		Operation: Restore, ID: "run", Source: &Source{Generation: "db-1", Time: time.Date(2026, 3, 2, 4, 0, 0, 0, time.UTC)},
		RecoveryOptions: RecoveryOptions{Prefer: SideArchive},
	}
	assert.DeepEqual(t, request.Hook(&profiles.Archive{Run: profiles.Hook{Argv: []string{"{request}"}}}, topology).Argv, []string{
		`{"format_version":"1.0","operation":"restore","id":"run","source":{"generation":"db-1","time":"2026-03-02T04:00:00Z"},` +
			`"prefer":"archive","configuration":{"format_version":"1.0","parameters":{},"clientAuthentication":[],"replicas":0,` +
			`"storageBytes":0,"memoryLimitBytes":0,"archive":{"repository":{"path":"/db"},"secret":"s3","retentionDays":7}}}`,
	})
}

func TestCheckFormat(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Spec: regions.Spec{Archive: &regions.Archive{Repository: map[string]string{"path": "/db"}, Secret: "s3"}}}
	check := Check{ID: "run", Cluster: "us", Previous: "eu", Last: true, Generation: "db-1"}
	assert.DeepEqual(t, check.Hook(&profiles.Archive{Check: &profiles.Hook{Argv: []string{"{request}"}}}, topology).Argv, []string{
		`{"format_version":"1.0","id":"run","cluster":"us","previous":"eu","last":true,"generation":"db-1",` +
			`"archive":{"repository":{"path":"/db"},"secret":"s3","retentionDays":0}}`,
	})
}

func TestTimeNeedsZoneAndMustBePast(t *testing.T) {
	t.Parallel()
	want := time.Date(2026, 3, 2, 4, 0, 0, 500_000_000, time.UTC)
	for _, text := range []string{
		"2026-03-02T04:00:00.5Z", "2026-03-02T05:00:00.5+01:00", "2026-03-02 04:00:00.5000001+00", "2026-03-02 04:00:00.500 UTC",
		"2026-03-02 01:00:00.5 -03", "2026-03-02 09:30:00.500000000 +0530", "2026-03-02t04:00:00,5z", " 2026-03-02  04:00:00.5 gmt ",
		"Mon Mar  2 04:00:00.5 UTC 2026", "Mon Mar 02 04:00:00.5 2026 UTC", "Mon, 02 Mar 2026 05:00:00.5 +0100",
		"Sun Mar  1 11:00:00.5 PM -05 2026", "Mon 02 Mar 2026 04:00:00.5 AM UTC", "2026-03-02 04:00:00.5 +0000 UTC",
		"2026-03-02 06:00:00.5 +0200 CEST", "2026-03-02 04:00:00.5 Etc/UTC", "2026-03-02 06:00:00.5+2", "20260302T040000.5Z",
		"2026-03-02 4:00:00.5 AM UTC+00:00",
	} {
		got, err := ParseTime(text, want.Add(time.Second))
		assert.Check(t, err == nil && got == want, "%s: %v, %v", text, got, err)
	}
	for _, text := range []string{
		"", "2026-03-02", "2026-03-02T04:00:00", "2026-03-02 04:00:00 CET", "2026-03-02T04:00:09Z", "0001-01-01T00:00:00Z",
		"2026-03-02 03:00:00 UTC+2", "2026-03-01 04:00:00 CST", "02/03/2026 03:00:00 UTC", "Mon Mar  2 03:00:00 2026", "2026-03-01 UTC",
		"2026-03-01 04:00:00 UTC [12] LOG", "2026-03-01 04:00:00-2026",
	} {
		_, err := ParseTime(text, want.Add(time.Second))
		assert.Check(t, err != nil, text)
	}
}

func TestOtherOutputIsNotAResult(t *testing.T) {
	t.Parallel()
	for _, stdout := range []string{"", "null", "{}", `{"state":"finished","primary":null}`} {
		_, jobErr := ParseJob(stdout)
		_, reportErr := ParseReport(regions.ReplicaID{}, stdout)
		assert.Check(t, jobErr != nil && reportErr != nil, stdout)
	}
}

func TestMostRecentSurvivorAndOnlyPrimary(t *testing.T) {
	t.Parallel()
	reports := Reports{
		{Generation: "a", Position: &Position{Timeline: 1, Offset: 900}, Primary: true},
		{Generation: "a", Position: &Position{Timeline: 2, Offset: 500}, Primary: true},
		{Generation: "a", Problem: "empty"},
		{Generation: "b", Position: &Position{Timeline: 3}, Primary: true},
	}
	assert.Equal(t, reports.MostRecent("a").Position.Timeline, int64(2))
	assert.Assert(t, reports.MostRecent("c") == nil && reports.Primary("a") == nil && reports.Primary("b") != nil)
}

func TestRestoreDrillRequestFormat(t *testing.T) {
	t.Parallel()
	text, err := json.Marshal(Request{
		Operation: CheckCopy, Restored: &Point{LSN: "0/1"}, Random: new(0.0), Keep: true, Query: "select 1", Database: "shop",
	})
	assert.NilError(t, err)
	assert.Equal(t, string(text), `{"operation":"check","restored":{"generation":"","lsn":"0/1"},"random":0,"keep":true,`+
		`"query":"select 1","database":"shop"}`)
}
