// Package guides embeds the guides, which `quorate explain` prints.
package guides

import (
	"embed"
	"io/fs"
)

//go:embed *.md
var pages embed.FS

// Pages returns the Markdown files.
func Pages() fs.FS { return pages }
