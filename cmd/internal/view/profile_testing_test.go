package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/profiletest"
	"quorate.dev/quorate/internal/profiles"
)

// Neither its length nor control characters can hide a part of a command from the user who approves it.
func TestProfileTestPreviewShowsWholeCommands(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	WriteProfileTestPreview(&out, Style{Width: 80}, profiletest.Report{}, []profiles.NamedCommand{
		{Path: "hooks.init", Argv: []string{"sh", "-c", strings.Repeat("true; ", 5000) + "last", "\x1b[2K\u202e"}},
	})
	assert.Assert(t, strings.Contains(out.String(), "true; last'"))
	assert.Assert(t, !strings.ContainsAny(out.String(), "\x1b\u202e"))
}
