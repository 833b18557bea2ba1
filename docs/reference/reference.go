// Package reference embeds the reference pages that `quorate explain` prints from.
package reference

import (
	"embed"
	"io/fs"
)

//go:embed refusals.md problems.md states.md safety-checks.md manifest-checks.md preflight.md exit-codes.md topology.md
//go:embed notes.md drills.md profiles.md
var pages embed.FS

// Pages returns the Markdown files.
func Pages() fs.FS { return pages }
