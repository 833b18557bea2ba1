package cli

import (
	"path/filepath"
	"strings"
)

// expandHomeDir expands a leading ~ as a shell would. Settings files, CI variables and Terraform queries bypass the shell, and shells do
// not expand --flag=~.
func expandHomeDir(path string, env func(string) string) string {
	rest, ok := strings.CutPrefix(path, "~")
	if home := env("HOME"); ok && home != "" && (rest == "" || rest[0] == '/') {
		return filepath.Join(home, rest)
	}
	return path
}
