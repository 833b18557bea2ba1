package build

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/ifc"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// offlineLoader serves kustomize only in-memory files. kustomize's own loader is never created, so no field of any file can trigger an
// HTTP or git fetch. It otherwise enforces the same restrictions (sigs.k8s.io/kustomize/api/internal/loader, FileLoader).
type offlineLoader struct {
	files filesys.FileSystem
	roots []filesys.ConfirmedDir // the chain of including directories, outermost first
	loads *loadLog
}

func newOfflineLoader(files filesys.FileSystem, dir string, loads *loadLog) (offlineLoader, error) {
	root, err := filesys.ConfirmDir(files, dir)
	if err != nil {
		return offlineLoader{}, fmt.Errorf("must build at directory: %w", err)
	}
	return offlineLoader{files, []filesys.ConfirmedDir{root}, loads}, nil
}

func (l offlineLoader) currentRoot() filesys.ConfirmedDir { return l.roots[len(l.roots)-1] }

// Root returns the directory that paths are relative to.
func (l offlineLoader) Root() string { return l.currentRoot().String() }

// Repo returns "", because nothing is cloned.
func (l offlineLoader) Repo() string { return "" }

// Cleanup does nothing, since nothing was written.
func (l offlineLoader) Cleanup() error { return nil }

// Load reads a file in or below the root.
func (l offlineLoader) Load(name string) ([]byte, error) {
	file := name
	if !filepath.IsAbs(file) {
		file = l.currentRoot().Join(file)
	}
	dir, base, err := l.files.CleanedAbs(file)
	switch {
	case err != nil && strings.Contains(name, "://"):
		return nil, remoteResourceError(name)
	case err != nil:
		return nil, err
	case base == "":
		return nil, fmt.Errorf("'%s' must resolve to a file", file)
	case !dir.HasPrefix(l.currentRoot()):
		return nil, fmt.Errorf("security; file '%s' is not in or below '%s'", file, l.currentRoot())
	}
	data, err := l.files.ReadFile(dir.Join(base))
	if err != nil {
		return nil, err
	}
	return l.loads.add(filepath.ToSlash(l.Root()), name, filepath.ToSlash(dir.Join(base)), data)
}

// New returns the loader for an included directory.
func (l offlineLoader) New(name string) (ifc.Loader, error) {
	switch {
	case name == "":
		return nil, errors.New("new root cannot be empty")
	case filepath.IsAbs(name):
		return nil, fmt.Errorf("new root '%s' cannot be absolute", name)
	case slices.ContainsFunc(strings.Split(filepath.ToSlash(name), "/"), hasEmbeddedDots):
		return nil, fmt.Errorf("path %q is ambiguous: it resolves to %q; check the YAML indentation around it", name, filepath.Clean(name))
	}
	root, err := filesys.ConfirmDir(l.files, l.currentRoot().Join(name))
	if err != nil && strings.Contains(name, "://") {
		return nil, remoteResourceError(name)
	}
	if err != nil {
		return nil, fmt.Errorf("must build at directory: %w", err)
	}
	for _, ancestor := range slices.Backward(l.roots) {
		if ancestor.HasPrefix(root) {
			return nil, fmt.Errorf("cycle detected: candidate root '%s' contains visited root '%s'", root, ancestor)
		}
	}
	return offlineLoader{l.files, append(slices.Clip(l.roots), root), l.loads}, nil
}

func remoteResourceError(name string) error {
	return fmt.Errorf("%q is not a local file, and remote resources are not fetched: copy it next to the file that references it", name)
}

// hasEmbeddedDots detects two list elements that YAML merged into one path segment, such as "base - ..".
func hasEmbeddedDots(part string) bool { return part != ".." && strings.Contains(part, "..") }
