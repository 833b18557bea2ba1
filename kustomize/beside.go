package kustomize

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"quorate.dev/quorate/regions"
)

// maxBesideBytes limits the total size of components and patches, to catch a wrong path early.
const maxBesideBytes = 16 << 20

// AddNamed adds the components and patch files that the topology references to the rendering. Components are copied to topology/, and
// patches into the overlays that use them; YAML files are converted to UTF-8. Problems have a field path but no line.
func (r Rendering) AddNamed(t *regions.Topology, beside fs.FS) regions.Problems {
	reader := besideReader{root: beside, files: map[string][]byte{}, checked: map[string]bool{}}
	var problems regions.Problems
	seen := map[string]bool{}
	for _, o := range r.Overlays {
		for _, a := range t.AdditionsOf(o.Cluster) {
			p := reader.add(a)
			if a.Patch.Path != "" {
				r.Files[path.Join(o.Dir, besideDir, a.Patch.Path)] = reader.files[path.Clean(a.Patch.Path)]
			}
			if p.Message != "" && !seen[p.Path] {
				problems = append(problems, p)
			}
			seen[p.Path] = true
		}
	}
	for dir := range reader.checked {
		for name, data := range reader.files {
			if contains(dir, name) {
				r.Files[path.Join(besideDir, name)] = data
			}
		}
	}
	return problems
}

// besideReader reads the files that a topology references.
type besideReader struct {
	root    fs.FS
	files   map[string][]byte // by path relative to the topology
	checked map[string]bool
	size    int
}

// add reads a component or patch file. On success the returned problem has no message.
func (r *besideReader) add(a regions.Addition) regions.Problem {
	p, hint := regions.Problem{Severity: regions.SeverityError, Path: a.Path}, ""
	var err error
	switch {
	case a.Component != "":
		p.Code, hint = regions.CodeInvalidComponent, "specify the directory of a kustomize component, relative to the topology file"
		err = r.component(path.Clean(a.Component))
	case a.Patch.Path != "":
		p.Code, p.Path, hint = regions.CodeInvalidPatch, a.Path+".path", "specify the path of a patch file, relative to the topology file"
		file := path.Clean(a.Patch.Path)
		if err = r.file(file); err == nil {
			err = r.toUTF8(file)
		}
		if err == nil {
			if problem, hint := a.Patch.Problem(string(r.files[file])); problem != "" {
				err, p.Hint = fmt.Errorf("%s: %s", a.Patch.Path, problem), hint
			}
		}
	}
	if err != nil {
		p.Message = err.Error()
	}
	if _, wrong := errors.AsType[misnamed](err); wrong {
		p.Hint = hint
	}
	return p
}

// misnamed means that a path does not exist or is of the wrong type.
type misnamed string

// Error returns the message.
func (m misnamed) Error() string { return string(m) }

func (r *besideReader) file(name string) error {
	if _, read := r.files[name]; read {
		return nil
	}
	real, err := followed(r.root, name)
	var info fs.FileInfo
	if err == nil {
		info, err = fs.Lstat(r.root, real)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return misnamed("file " + name + " not found in the topology's directory")
	case errors.Is(err, errLeadsOut):
		return fmt.Errorf("%s is a symlink that points outside the topology's directory: replace the symlink with a copy of the "+
			"file", name)
	case err != nil:
		return fmt.Errorf("cannot read %s: %w", name, err)
	case !info.Mode().IsRegular():
		return misnamed(name + " is not a file")
	}
	if r.size += int(info.Size()); r.size > maxBesideBytes {
		return fmt.Errorf("the total size of components and patches exceeds the limit of %d MiB (reached at file %s). Remove files that "+
			"are not needed", maxBesideBytes>>20, name)
	}
	if r.files[name], err = fs.ReadFile(r.root, real); err != nil {
		return fmt.Errorf("cannot read %s: %w", name, err)
	}
	return nil
}

// directory reads a directory recursively.
func (r *besideReader) directory(dir string) error {
	return fs.WalkDir(r.root, dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return misnamed("directory \"" + dir + "\" not found in the topology's directory")
		case err != nil:
			return fmt.Errorf("cannot read directory \"%s\": %w", dir, err)
		case d.IsDir() && d.Name() == ".git":
			return fs.SkipDir
		case d.IsDir() || d.Name() == ".git" || r.linksToDirectory(name, d): // a ConfigMap mount has a ..data symlink
			return nil
		case name == dir:
			return misnamed(dir + " is not a directory")
		}
		err = r.file(name)
		return err
	})
}

func (r *besideReader) linksToDirectory(name string, d fs.DirEntry) bool {
	if d.Type() != fs.ModeSymlink {
		return false
	}
	real, err := followed(r.root, name)
	if err != nil {
		return false
	}
	info, err := fs.Lstat(r.root, real)
	return err == nil && info.IsDir()
}
