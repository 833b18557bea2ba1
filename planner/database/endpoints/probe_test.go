package endpoints

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

func TestProbeRequestFormat(t *testing.T) {
	t.Parallel()
	assert.DeepEqual(t, Service{"db-public.db.svc", 5432}.ProbeCommand(profiles.Hook{Argv: []string{"{request}"}}, true), []string{
		`{"format_version":"1.0","host":"db-public.db.svc","port":5432,"write":true,"interval_seconds":0.5,"timeout_seconds":4,` +
			`"idle_seconds":15}`,
	})
}
