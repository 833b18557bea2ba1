// Package tree writes rendered kustomize directories to disk and keeps them up to date. Start with Write in write.go.
//
// quorate owns the whole directory: Write records every file in ChecksumFileName, removes only recorded files, and refuses a directory that
// contains anything else. It first records the union of the old and new files, so that the next Write can recover from an interruption at
// any point.
package tree

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/atomicfile"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// tempFileSuffix marks an incomplete file, which an interrupted Write may leave behind.
const tempFileSuffix = ".quorate-tmp"

// Options configure Write.
type Options struct {
	// Force overwrites and removes managed files even if they were edited manually. Unmanaged files are never touched.
	Force bool
}

// Write makes dir contain exactly the files of r and ChecksumFileName, and creates dir if necessary. It replaces each changed file
// atomically, and follows no symlinks. If dir has unmanaged or manually edited files, it changes nothing and lists them in the error.
func Write(dir string, r kustomize.Rendering, o Options) error {
	if err := writeFiles(dir, r, o); err != nil {
		return fmt.Errorf("cannot write overlays to directory \"%s\": %w", dir, err)
	}
	return nil
}

func writeFiles(dir string, r kustomize.Rendering, o Options) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	t := outputDir{
		root: root, files: r.Files, mode: 0o600 | 0o044&^r.Umask, desired: computeChecksums(r.Files), existing: map[string][]byte{},
	}
	if err := t.scanExistingFiles(); err != nil {
		return err
	}
	if err := t.checkConflicts(o); err != nil {
		return err
	}
	return t.syncFiles()
}

// outputDir is the state of one Write.
type outputDir struct {
	root      *os.Root
	files     map[string][]byte
	mode      fs.FileMode
	desired   checksumList
	recorded  checksumList      // by the previous Write
	existing  map[string][]byte // the content of existing recorded or desired files
	tempFiles []string          // tempFiles by an interrupted Write
	unmanaged []string          // at most maxUnmanagedListed
	irregular []string          // symlinks, devices and so on
}

// maxUnmanagedListed stops the scan early in a large unrelated directory.
const maxUnmanagedListed = 20

func (t *outputDir) scanExistingFiles() error {
	data, err := t.root.ReadFile(ChecksumFileName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if t.recorded, err = decodeChecksums(data); err != nil {
		return fmt.Errorf("%s is corrupt: %w. quorate uses this file to track the files that it generated. Delete the output directory, "+
			"or choose an empty one", ChecksumFileName, err)
	}
	return fs.WalkDir(t.root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() || name == ChecksumFileName:
			return nil
		case !d.Type().IsRegular():
			t.irregular = append(t.irregular, name)
			return nil
		case t.isLeftoverTempFile(name):
			t.tempFiles = append(t.tempFiles, name)
			return nil
		case t.recorded[name] == nil && t.desired[name] == nil:
			if t.unmanaged = append(t.unmanaged, name); len(t.unmanaged) == maxUnmanagedListed {
				return fs.SkipAll
			}
			return nil
		}
		t.existing[name], err = t.root.ReadFile(name)
		return err
	})
}

func (t *outputDir) isLeftoverTempFile(name string) bool {
	original, ok := strings.CutSuffix(name, tempFileSuffix)
	if !ok {
		return false
	}
	_, recorded := t.recorded[original]
	return recorded || original == ChecksumFileName
}

// checkConflicts reports every file that Write must not touch.
func (t *outputDir) checkConflicts(o Options) error {
	var all *multierror.Error
	for _, name := range t.irregular {
		all = multierror.Append(all, fmt.Errorf("%s is a symlink or not a regular file: remove it, or choose another output directory",
			name))
	}
	for _, name := range t.unmanaged {
		all = multierror.Append(all, unmanagedFileError(name))
	}
	if len(t.unmanaged) == maxUnmanagedListed {
		all = multierror.Append(all, errors.New("the output directory may contain more files that quorate did not generate; this list "+
			"is incomplete"))
	}
	for _, name := range slices.Sorted(maps.Keys(t.existing)) {
		data := t.existing[name]
		_, recorded := t.recorded[name]
		switch {
		case t.recorded.hasChecksumFor(name, data) || t.desired.hasChecksumFor(name, data):
		case !recorded:
			all = multierror.Append(all, unmanagedFileError(name))
		case !o.Force:
			all = multierror.Append(all, fmt.Errorf("%s was edited manually. Make the change in the topology instead. To overwrite the "+
				"file, re-run with --force", name))
		}
	}
	if all != nil {
		all.ErrorFormat = regions.FormatErrors
	}
	return all.ErrorOrNil()
}

func unmanagedFileError(name string) error {
	return fmt.Errorf("%s was not generated by quorate: move the file, or choose another output directory", name)
}

// syncFiles records the old and new checksums, writes the files, removes stale ones, and then records the final state.
func (t *outputDir) syncFiles() error {
	for _, name := range t.tempFiles {
		if err := t.root.Remove(name); err != nil {
			return err
		}
	}
	if err := t.writeAtomically(ChecksumFileName, t.recorded.union(t.desired).encode()); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(t.files)) {
		if old, ok := t.existing[name]; ok && bytes.Equal(old, t.files[name]) && !t.isTooReadable(name) {
			continue
		}
		if err := t.writeAtomically(name, t.files[name]); err != nil {
			return err
		}
	}
	if err := t.removeStaleFiles(); err != nil {
		return err
	}
	return t.writeAtomically(ChecksumFileName, t.desired.encode())
}

func (t *outputDir) isTooReadable(name string) bool {
	info, err := t.root.Stat(name)
	return err != nil || info.Mode()&0o044&^t.mode != 0
}

func (t *outputDir) writeAtomically(name string, data []byte) error {
	if err := t.root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	pending, err := atomicfile.PrepareAs(t.root, name+tempFileSuffix, data, t.mode)
	if err != nil {
		return err
	}
	return pending.Replace(name)
}

// removeStaleFiles also removes the directories that become empty.
func (t *outputDir) removeStaleFiles() error {
	for _, name := range slices.Sorted(maps.Keys(t.recorded)) {
		if _, wanted := t.desired[name]; wanted {
			continue
		}
		if err := t.root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if err := t.removeDirIfEmpty(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *outputDir) removeDirIfEmpty(dir string) error {
	entries, err := fs.ReadDir(t.root.FS(), dir)
	if errors.Is(err, fs.ErrNotExist) || len(entries) > 0 {
		return nil
	}
	if err != nil {
		return err
	}
	return t.root.Remove(dir)
}
