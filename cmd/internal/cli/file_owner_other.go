//go:build !unix

package cli

import (
	"io/fs"
	"os"
)

// preserveFileOwner does nothing on systems without Unix file ownership.
func preserveFileOwner(*os.File, fs.FileInfo) {}
