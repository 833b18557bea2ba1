package kustomize

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// maxReferencedBytes limits the total size of components and patches, to catch a wrong path early.
const maxReferencedBytes = 16 << 20

// AddReferencedFiles adds the components and patch files that the topology references to the rendering. The topology is in the directory
// dir of root. Components are copied to topology/, and patches into the overlays that use them; YAML files are converted to UTF-8. Problems
// have a field path but no line.
func (r *Rendering) AddReferencedFiles(t *regions.Topology, root fs.FS, dir string) regions.Problems {
	reader := referencedFileReader{root: root, dir: dir, files: map[string][]byte{}, visitedDirs: map[string]bool{}}
	var problems regions.Problems
	seen := map[string]bool{}
	for _, o := range r.Overlays {
		for _, a := range t.CustomizationsOf(o.Cluster) {
			p := reader.loadCustomization(a)
			if a.Patch.Path != "" {
				r.Files[path.Join(o.Dir, PatchCopy(a.Patch.Path))] = reader.files[path.Clean(a.Patch.Path)]
			}
			if p.Message != "" && !seen[p.Path] {
				problems = append(problems, p)
			}
			seen[p.Path] = true
		}
	}
	for dir := range reader.visitedDirs {
		r.componentDepth = max(r.componentDepth, strings.Count(dir, "../"))
	}
	r.pointToComponents(t)
	for dir := range reader.visitedDirs {
		for name, data := range reader.files {
			if isBelowDir(dir, name) {
				r.Files[r.ComponentCopy(name)] = data
			}
		}
	}
	r.Umask |= reader.umask
	return problems
}

// parentDir stands for a directory above the topology's, in the path of a copy.
const parentDir = "__parent__"

// PatchCopy returns the path of a patch file's copy, relative to its overlay.
func PatchCopy(name string) string {
	return path.Join(referencedFilesDir, strings.ReplaceAll("/"+path.Clean(name), "../", parentDir+"/"))
}

// ComponentCopy returns the path of the copy of a component, or of one of its files. The copies keep their relative positions, so the
// topology's own directory is nested as deeply as any component reaches above it.
func (r Rendering) ComponentCopy(name string) string {
	return path.Join(referencedFilesDir, strings.Repeat(parentDir+"/", r.componentDepth), name)
}

// pointToComponents corrects the overlays, which were rendered before the depth was known.
func (r Rendering) pointToComponents(t *regions.Topology) {
	for _, o := range r.Overlays {
		file := path.Join(o.Dir, "kustomization.yaml")
		for _, a := range t.CustomizationsOf(o.Cluster) {
			if a.Component != "" && r.componentDepth > 0 {
				before, _ := formatYAMLScalar(componentEntry(a.Component)) // a validated path has no line break
				after, _ := formatYAMLScalar("../../" + r.ComponentCopy(a.Component))
				r.Files[file] = bytes.Replace(r.Files[file], []byte("- "+before+"\n"), []byte("- "+after+"\n"), 1)
			}
		}
	}
}

// componentEntry returns an overlay's reference to a component, provided that none is outside the topology's directory.
func componentEntry(component string) string {
	return "../../" + referencedFilesDir + "/" + path.Clean(component)
}

// referencedFileReader reads the files that a topology references.
type referencedFileReader struct {
	root        fs.FS
	dir         string            // of the topology, in root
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
	if err := r.checkInside(name); err != nil {
		return err
	}
	real, err := evalSymlinks(r.root, path.Join(r.dir, name))
	var info fs.FileInfo
	if err == nil {
		info, err = fs.Lstat(r.root, real)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return invalidPathError("file " + name + " not found")
	case errors.Is(err, errSymlinkEscapes):
		return fmt.Errorf("%s is a symlink that points outside %s: replace the symlink with a copy of the file", name, allowedTree)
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
	if err := r.checkInside(dir); err != nil {
		return err
	}
	top := path.Join(r.dir, dir)
	return fs.WalkDir(r.root, top, func(walked string, d fs.DirEntry, err error) error {
		switch name := path.Join(dir, strings.TrimPrefix(walked+"/", top+"/")); {
		case errors.Is(err, fs.ErrNotExist):
			return invalidPathError("directory \"" + dir + "\" not found")
		case err != nil:
			return fmt.Errorf("cannot read directory \"%s\": %w", dir, err)
		case d.IsDir() && d.Name() == ".git":
			return fs.SkipDir
		case d.IsDir() || d.Name() == ".git" || r.isSymlinkToDir(walked, d): // a ConfigMap mount has a ..data symlink
			return nil
		case name == dir:
			return invalidPathError(dir + " is not a directory")
		default:
			return r.loadFile(name)
		}
	})
}

const allowedTree = "the topology's Git work tree, or its directory if it is in none"

func (r *referencedFileReader) checkInside(name string) error {
	if !fs.ValidPath(path.Join(r.dir, name)) {
		return fmt.Errorf("%s is outside %s: copy it there", name, allowedTree)
	}
	return nil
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
