package build

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// anyNames allows any character in file names, as a disk does. kustomize's in-memory file system accepts only a few (kyaml/filesys,
// isLegalFileNameForCreation). Only the methods that a build calls are overridden.
type anyNames struct{ filesys.FileSystem }

func (n anyNames) WriteFile(name string, data []byte) error {
	return n.FileSystem.WriteFile(legalName(name), data)
}

func (n anyNames) ReadFile(name string) ([]byte, error) {
	return n.FileSystem.ReadFile(legalName(name))
}
func (n anyNames) Exists(name string) bool     { return n.FileSystem.Exists(legalName(name)) }
func (n anyNames) IsDir(name string) bool      { return n.FileSystem.IsDir(legalName(name)) }
func (n anyNames) RemoveAll(name string) error { return n.FileSystem.RemoveAll(legalName(name)) }

func (n anyNames) CleanedAbs(name string) (filesys.ConfirmedDir, string, error) {
	return n.FileSystem.CleanedAbs(legalName(name))
}

var (
	illegal = regexp.MustCompile(`[^a-zA-Z0-9-_.:/\\]`)
	dots    = regexp.MustCompile(`\.\.+`)
)

// legalName hex-encodes illegal characters. It leaves legal names unchanged, so that a path derived from an escaped one stays valid.
func legalName(name string) string {
	if !illegal.MatchString(name) && !strings.Contains(name, "..") {
		return name
	}
	name = illegal.ReplaceAllStringFunc(name, func(c string) string { return fmt.Sprintf("-%x-", c) })
	parts := strings.Split(name, string(filepath.Separator))
	for i, part := range parts {
		if part != ".." {
			parts[i] = dots.ReplaceAllStringFunc(part, func(run string) string { return fmt.Sprintf("-%x-", run) })
		}
	}
	return strings.Join(parts, string(filepath.Separator))
}
