package kustomize

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// maxReferencedBytes limits the total size of components and patches, to catch a wrong path early.
const maxReferencedBytes = 16 << 20

// AddReferencedFiles adds the components and patch files that the topology references to the rendering. Components are copied to
// topology/, and patches into the overlays that use them; YAML files are converted to UTF-8. Problems have a field path but no line.
func (r *Rendering) AddReferencedFiles(t *regions.Topology, topologyDir fs.FS) regions.Problems {
	reader := referencedFileReader{root: topologyDir, files: map[string][]byte{}, visitedDirs: map[string]bool{}}
	var problems regions.Problems
	seen := map[string]bool{}
	for _, o := range r.Overlays {
		for _, a := range t.CustomizationsOf(o.Cluster) {
			p := reader.loadCustomization(a)
			if a.Patch.Path != "" {
				r.Files[path.Join(o.Dir, referencedFilesDir, a.Patch.Path)] = reader.files[path.Clean(a.Patch.Path)]
			}
			if p.Message != "" && !seen[p.Path] {
				problems = append(problems, p)
			}
			seen[p.Path] = true
		}
	}
	for dir := range reader.visitedDirs {
		for name, data := range reader.files {
			if isBelowDir(dir, name) {
				r.Files[path.Join(referencedFilesDir, name)] = data
			}
		}
	}
	r.Umask |= reader.umask
	return problems
}

// referencedFileReader reads the files that a topology references.
type referencedFileReader struct {
	root        fs.FS
	files       map[string][]byte // by path relative to the topology
	visitedDirs map[string]bool
	size        int
	umask       fs.FileMode // see Rendering.Umask
}

// loadCustomization reads a component or patch file. On success the returned problem has no message.
func (r *referencedFileReader) loadCustomization(a regions.Customization) regions.Problem {
	p, hint := regions.Problem{Severity: regions.SeverityError, Path: a.Path}, ""
	var err error
	switch {
	case a.Component != "":
		p.Code, hint = load.CodeInvalidComponent, "specify the directory of a kustomize component, relative to the topology file"
		err = r.loadComponent(path.Clean(a.Component))
	case a.Patch.Path != "":
		p.Code, p.Path, hint = load.CodeInvalidPatch, a.Path+".path", "specify the path of a patch file, relative to the topology file"
		file := path.Clean(a.Patch.Path)
		if err = r.loadFile(file); err == nil {
			err = r.convertToUTF8(file)
		}
		if err == nil {
			if problem, hint := load.ValidatePatch(a.Patch, string(r.files[file])); problem != "" {
				err, p.Hint = fmt.Errorf("%s: %s", a.Patch.Path, problem), hint
			}
		}
	}
	if err != nil {
		p.Message = err.Error()
	}
	if _, badPath := errors.AsType[invalidPathError](err); badPath {
		p.Hint = hint
	}
	return p
}

// invalidPathError means that a path does not exist or is of the wrong type.
type invalidPathError string

// Error returns the message.
func (m invalidPathError) Error() string { return string(m) }

func (r *referencedFileReader) loadFile(name string) error {
	if _, read := r.files[name]; read {
		return nil
	}
	real, err := evalSymlinks(r.root, name)
	var info fs.FileInfo
	if err == nil {
		info, err = fs.Lstat(r.root, real)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return invalidPathError("file " + name + " not found in the topology's directory")
	case errors.Is(err, errSymlinkEscapes):
		return fmt.Errorf("%s is a symlink that points outside the topology's directory: replace the symlink with a copy of the "+
			"file", name)
	case err != nil:
		return fmt.Errorf("cannot read %s: %w", name, err)
	case !info.Mode().IsRegular():
		return invalidPathError(name + " is not a file")
	}
	if r.size += int(info.Size()); r.size > maxReferencedBytes {
		return fmt.Errorf("the total size of components and patches exceeds the limit of %d MiB (reached at file %s). Remove files that "+
			"are not needed", maxReferencedBytes>>20, name)
	}
	r.umask |= fs.ModePerm &^ info.Mode()
	if r.files[name], err = fs.ReadFile(r.root, real); err != nil {
		return fmt.Errorf("cannot read %s: %w", name, err)
	}
	return nil
}

// loadDir reads a directory recursively.
func (r *referencedFileReader) loadDir(dir string) error {
	return fs.WalkDir(r.root, dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return invalidPathError("directory \"" + dir + "\" not found in the topology's directory")
		case err != nil:
			return fmt.Errorf("cannot read directory \"%s\": %w", dir, err)
		case d.IsDir() && d.Name() == ".git":
			return fs.SkipDir
		case d.IsDir() || d.Name() == ".git" || r.isSymlinkToDir(name, d): // a ConfigMap mount has a ..data symlink
			return nil
		case name == dir:
			return invalidPathError(dir + " is not a directory")
		}
		err = r.loadFile(name)
		return err
	})
}

func (r *referencedFileReader) isSymlinkToDir(name string, d fs.DirEntry) bool {
	if d.Type() != fs.ModeSymlink {
		return false
	}
	real, err := evalSymlinks(r.root, name)
	if err != nil {
		return false
	}
	info, err := fs.Lstat(r.root, real)
	return err == nil && info.IsDir()
}
