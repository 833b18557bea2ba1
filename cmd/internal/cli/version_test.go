package cli

import (
	"runtime/debug"
	"testing"

	"gotest.tools/v3/assert"
)

func TestVersionFallsBackToBuildInfo(t *testing.T) {
	t.Parallel()
	const pseudo = "v0.0.0-20300102030405-0123456789ab"
	for _, c := range []struct{ linked, module, want string }{
		{"v1.2.0", pseudo, "v1.2.0"},
		{unknownVersion, "v1.3.0", "v1.3.0"},
		{unknownVersion, pseudo, pseudo},
		{unknownVersion, pseudo + "+dirty", pseudo + "-dirty"},
		{unknownVersion, "(devel)", unknownVersion},
		{unknownVersion, "", unknownVersion},
	} {
		assert.Equal(t, resolveVersion(c.linked, &debug.BuildInfo{Main: debug.Module{Version: c.module}}), c.want)
	}
}
