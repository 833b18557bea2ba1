// Package confinedfs confines reads of the files that a topology refers to. Start with [TopologyDirFS] and [ReferencedDirFS].
//
// A topology and its files may come from an unreviewed pull request, whose author sees the build output. They are therefore read through
// os.Root, so that no symlink can escape. The boundary is the git work tree that contains the topology or, without one, each directory
// that is referenced by path.
package confinedfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// findGitWorkTree returns the git work tree that contains dir, or "" if there is none. dir must have its symlinks resolved. The .git
// entry may be a directory, or a file in a submodule or linked work tree.
func findGitWorkTree(dir string) string {
	for {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return ""
		}
		dir = parent
	}
}

// relativeWithin returns name relative to dir, slash-separated, and whether it is inside dir. Both must have their symlinks resolved.
func relativeWithin(dir, name string) (string, bool) {
	rel, err := filepath.Rel(dir, name)
	return filepath.ToSlash(rel), err == nil && filepath.IsLocal(rel)
}

// resolveAbsPath returns an absolute path with all symlinks resolved.
func resolveAbsPath(name string) (string, error) {
	resolved, err := filepath.EvalSymlinks(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(resolved)
}

// OutsideWorkTreeError reports a path outside the git work tree that contains the topology.
type OutsideWorkTreeError struct{ WorkTree string }

// Error implements error.
func (e OutsideWorkTreeError) Error() string {
	return "resolves to a path outside the git work tree " + e.WorkTree
}

// topologyWorkTree returns the git work tree that contains the topology, or "" if there is none. For a piped topology, it uses the working
// directory.
func topologyWorkTree(file string) (tree string, err error) {
	topologyDir, err := resolveAbsPath(filepath.Dir(file))
	if err != nil {
		return "", err
	}
	if tree := findGitWorkTree(topologyDir); tree != "" || !isPipeOrDescriptor(file, topologyDir) {
		return tree, nil
	}
	cwd, err := resolveAbsPath(".")
	return findGitWorkTree(cwd), err
}

// isPipeOrDescriptor reports whether a file is a pipe or was opened by the shell. /dev/stdin and /dev/fd/3 can be regular files.
func isPipeOrDescriptor(file, topologyDir string) bool {
	info, err := os.Stat(file)
	isUnder := func(dir string) bool { return strings.HasPrefix(topologyDir+"/", dir) }
	return err == nil && !info.Mode().IsRegular() || isUnder("/dev/") || isUnder("/proc/")
}

// TopologyDirFS is ReferencedDirFS for the topology's own directory, to which it is confined if there is no work tree. It fails if that
// directory is outside the work tree, as /dev is for a piped topology.
func TopologyDirFS(file string, allowedDirs []string) (fs.FS, string, error) {
	if tree, err := topologyWorkTree(file); err == nil && tree != "" {
		return ReferencedDirFS(file, filepath.Dir(file), allowedDirs)
	}
	return rootedFS{filepath.Dir(file), "."}, ".", nil
}

// ReferencedDirFS returns a confined file system for a directory that the topology refers to, and the directory's path in it. It resolves
// symlinks first, so that a path such as ../../base has the same meaning as in kustomize. allowedDirs are also readable.
func ReferencedDirFS(file, dirPath string, allowedDirs []string) (fs.FS, string, error) {
	tree, err := topologyWorkTree(file)
	if err != nil {
		return nil, "", err
	}
	resolved, err := resolveAbsPath(dirPath)
	if tree == "" {
		if err != nil {
			return nil, "", err
		}
		volumeRoot := filepath.VolumeName(resolved) + string(filepath.Separator)
		dir, _ := relativeWithin(volumeRoot, resolved)
		return unconfinedFS{volumeRoot}, dir, nil
	}
	if err != nil {
		fileDir := filepath.Dir(file)
		topologyDir, _ := resolveAbsPath(fileDir) // already resolved by topologyWorkTree
		relPath, _ := filepath.Rel(fileDir, dirPath)
		return nil, "", missingDirError(tree, filepath.Join(topologyDir, relPath))
	}
	return newMultiRootFS(tree, allowedDirs).fsForDir(resolved)
}

// missingDirError explains why a directory cannot be resolved, without revealing whether a path outside the work tree exists.
func missingDirError(tree, named string) error {
	dir, inside := relativeWithin(tree, named)
	if !inside {
		return OutsideWorkTreeError{tree}
	}
	_, err := rootedFS{tree, "."}.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return err
	}
	return OutsideWorkTreeError{tree}
}
