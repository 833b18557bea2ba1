// Package reference embeds the reference pages, which `quorate explain` prints.
package reference

import (
	"embed"
	"io/fs"
)

//go:embed *.md
var pages embed.FS

// Pages returns the Markdown files.
func Pages() fs.FS { return pages }
