package build

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// escapingFS allows any character in file names, as a disk does. kustomize's in-memory file system accepts only a few (kyaml/filesys,
// isLegalFileNameForCreation). Only the methods that a build calls are overridden.
type escapingFS struct{ filesys.FileSystem }

func (n escapingFS) WriteFile(name string, data []byte) error {
	return n.FileSystem.WriteFile(escapeFileName(name), data)
}

func (n escapingFS) ReadFile(name string) ([]byte, error) {
	return n.FileSystem.ReadFile(escapeFileName(name))
}

func (n escapingFS) Exists(name string) bool     { return n.FileSystem.Exists(escapeFileName(name)) }
func (n escapingFS) IsDir(name string) bool      { return n.FileSystem.IsDir(escapeFileName(name)) }
func (n escapingFS) RemoveAll(name string) error { return n.FileSystem.RemoveAll(escapeFileName(name)) }

func (n escapingFS) CleanedAbs(name string) (filesys.ConfirmedDir, string, error) {
	return n.FileSystem.CleanedAbs(escapeFileName(name))
}

var (
	illegalFileNameChars = regexp.MustCompile(`[^a-zA-Z0-9-_.:/\\]`)
	repeatedDotsPattern  = regexp.MustCompile(`\.\.+`)
)

// escapeFileName hex-encodes illegal characters. It leaves legal names unchanged, so that a path derived from an escaped one stays valid.
func escapeFileName(name string) string {
	if !illegalFileNameChars.MatchString(name) && !strings.Contains(name, "..") {
		return name
	}
	name = illegalFileNameChars.ReplaceAllStringFunc(name, func(c string) string { return fmt.Sprintf("-%x-", c) })
	parts := strings.Split(name, string(filepath.Separator))
	for i, part := range parts {
		if part != ".." {
			parts[i] = repeatedDotsPattern.ReplaceAllStringFunc(part, func(run string) string { return fmt.Sprintf("-%x-", run) })
		}
	}
	return strings.Join(parts, string(filepath.Separator))
}
