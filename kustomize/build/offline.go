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

// offline gives kustomize its files. It only has those in memory: kustomize's own loader, which fetches everything that looks
// like a URL by HTTP or git, is never created. So it does not matter which field of which file names something.
//
// Apart from that it refuses what kustomize's loader refuses (sigs.k8s.io/kustomize/api/internal/loader, FileLoader).
type offline struct {
	files filesys.FileSystem
	roots []filesys.ConfirmedDir // the directories being built, each named by the one before
}

// newOffline returns the loader for the directory to be built.
func newOffline(files filesys.FileSystem, dir string) (offline, error) {
	root, err := filesys.ConfirmDir(files, dir)
	if err != nil {
		return offline{}, fmt.Errorf("must build at directory: %w", err)
	}
	return offline{files, []filesys.ConfirmedDir{root}}, nil
}

func (l offline) root() filesys.ConfirmedDir { return l.roots[len(l.roots)-1] }

// Root returns the directory to which names are relative.
func (l offline) Root() string { return l.root().String() }

// Repo is empty: nothing comes from a repository.
func (l offline) Repo() string { return "" }

// Cleanup does nothing, since nothing was written.
func (l offline) Cleanup() error { return nil }

// Load reads a file in the directory or below it.
func (l offline) Load(name string) ([]byte, error) {
	file := name
	if !filepath.IsAbs(file) {
		file = l.root().Join(file)
	}
	dir, base, err := l.files.CleanedAbs(file)
	switch {
	case err != nil && strings.Contains(name, "://"):
		return nil, notHere(name)
	case err != nil:
		return nil, err
	case base == "":
		return nil, fmt.Errorf("'%s' must resolve to a file", file)
	case !dir.HasPrefix(l.root()):
		return nil, fmt.Errorf("security; file '%s' is not in or below '%s'", file, l.root())
	}
	return l.files.ReadFile(dir.Join(base))
}

// New returns the loader for another directory on which a kustomization of this one builds.
func (l offline) New(name string) (ifc.Loader, error) {
	switch {
	case name == "":
		return nil, errors.New("new root cannot be empty")
	case filepath.IsAbs(name):
		return nil, fmt.Errorf("new root '%s' cannot be absolute", name)
	case slices.ContainsFunc(strings.Split(filepath.ToSlash(name), "/"), hidesDots):
		return nil, fmt.Errorf("path %q is ambiguous: it resolves to %q; check the YAML indentation around it", name, filepath.Clean(name))
	}
	root, err := filesys.ConfirmDir(l.files, l.root().Join(name))
	if err != nil && strings.Contains(name, "://") {
		return nil, notHere(name)
	}
	if err != nil {
		return nil, fmt.Errorf("must build at directory: %w", err)
	}
	for _, above := range slices.Backward(l.roots) {
		if above.HasPrefix(root) {
			return nil, fmt.Errorf("cycle detected: candidate root '%s' contains visited root '%s'", root, above)
		}
	}
	return offline{l.files, append(slices.Clip(l.roots), root)}, nil
}

// notHere is the error for what kustomize would have to fetch.
func notHere(name string) error {
	return fmt.Errorf("%q is not a local file, and remote resources are not fetched: copy it next to the file that references it", name)
}

// hidesDots reports whether a part of a path is really two elements of a list that YAML read as one, such as "base - ..".
func hidesDots(part string) bool { return part != ".." && strings.Contains(part, "..") }
