//go:build !unix

package cli

import (
	"io/fs"
	"os"
)

// keepOwner does nothing on systems without Unix file ownership.
func keepOwner(*os.File, fs.FileInfo) {}
