// Package runbooks embeds the runbooks, which `quorate explain` prints.
package runbooks

import (
	"embed"
	"io/fs"
)

//go:embed *.md
var pages embed.FS

// Pages returns the Markdown files.
func Pages() fs.FS { return pages }
