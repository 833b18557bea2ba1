// Package tree writes rendered kustomize directories to disk, and maintains them there.
//
// A directory belongs to quorate alone: Write records every file that it writes in ManifestName, only removes files that are
// recorded there, and refuses a directory in which it finds anything else. It updates the record before it writes the files, to
// the union of old and new, so that the next Write can complete one that was killed at any point.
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

	"quorate.dev/quorate/atomicfile"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// tempSuffix marks a file that is not complete yet. If Write is killed, one may be left behind.
const tempSuffix = ".quorate-tmp"

// Options change what Write accepts.
type Options struct {
	// Force overwrites and removes our own files even if they were changed by hand. Files of others are never touched.
	Force bool
}

// Write makes dir contain exactly the files of r and the manifest, and creates it if necessary. Files are replaced atomically,
// one by one, and left alone if they are right already. If dir has files of others, or files that were changed by hand, nothing
// is changed, and the error lists all of them. No symbolic link in dir is followed.
func Write(dir string, r kustomize.Rendering, o Options) error {
	if err := write(dir, r.Files, o); err != nil {
		return fmt.Errorf("cannot write overlays to directory \"%s\": %w", dir, err)
	}
	return nil
}

func write(dir string, files map[string][]byte, o Options) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	t := target{root: root, files: files, wanted: manifestOf(files), present: map[string][]byte{}}
	if err := t.survey(); err != nil {
		return err
	}
	if err := t.permitted(o); err != nil {
		return err
	}
	return t.replace()
}

// target is the state of one Write.
type target struct {
	root      *os.Root
	files     map[string][]byte
	wanted    manifest
	noted     manifest          // what an earlier Write recorded
	present   map[string][]byte // the existing files that are ours, or will be
	left      []string          // left behind by a Write that was killed
	foreign   []string          // files of others, at most maxForeign
	irregular []string          // links, devices and the like
}

// maxForeign limits how many files of others are listed: enough to see whose directory it is, without walking a whole disk.
const maxForeign = 20

// survey reads the manifest and everything else in the directory.
func (t *target) survey() error {
	data, err := t.root.ReadFile(ManifestName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if t.noted, err = decodeManifest(data); err != nil {
		return fmt.Errorf("%s is corrupt: %w. quorate uses this file to track the files that it generated. Delete the output directory, "+
			"or choose an empty one", ManifestName, err)
	}
	return fs.WalkDir(t.root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() || name == ManifestName:
			return nil
		case !d.Type().IsRegular():
			t.irregular = append(t.irregular, name)
			return nil
		case t.isLeftover(name):
			t.left = append(t.left, name)
			return nil
		case t.noted[name] == nil && t.wanted[name] == nil:
			if t.foreign = append(t.foreign, name); len(t.foreign) == maxForeign {
				return fs.SkipAll
			}
			return nil
		}
		t.present[name], err = t.root.ReadFile(name)
		return err
	})
}

func (t *target) isLeftover(name string) bool {
	of, ok := strings.CutSuffix(name, tempSuffix)
	if !ok {
		return false
	}
	_, noted := t.noted[of]
	return noted || of == ManifestName
}

// permitted reports every file that Write may not touch.
func (t *target) permitted(o Options) error {
	var all *multierror.Error
	for _, name := range t.irregular {
		all = multierror.Append(all, fmt.Errorf("%s is a symlink or not a regular file: remove it, or choose another output directory",
			name))
	}
	for _, name := range t.foreign {
		all = multierror.Append(all, notOurs(name))
	}
	if len(t.foreign) == maxForeign {
		all = multierror.Append(all, errors.New("the output directory may contain more files that quorate did not generate; this list "+
			"is incomplete"))
	}
	for _, name := range slices.Sorted(maps.Keys(t.present)) {
		data := t.present[name]
		_, noted := t.noted[name]
		switch {
		case t.noted.owns(name, data) || t.wanted.owns(name, data):
		case !noted:
			all = multierror.Append(all, notOurs(name))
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

func notOurs(name string) error {
	return fmt.Errorf("%s was not generated by quorate: move the file, or choose another output directory", name)
}

// replace records the files that are about to be there, writes them, removes those that are no longer wanted, and then records
// the final state.
func (t *target) replace() error {
	for _, name := range t.left {
		if err := t.root.Remove(name); err != nil {
			return err
		}
	}
	if err := t.put(ManifestName, t.noted.union(t.wanted).encode()); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(t.files)) {
		if old, ok := t.present[name]; ok && bytes.Equal(old, t.files[name]) {
			continue
		}
		if err := t.put(name, t.files[name]); err != nil {
			return err
		}
	}
	if err := t.removeStale(); err != nil {
		return err
	}
	return t.put(ManifestName, t.wanted.encode())
}

// put replaces one file atomically.
func (t *target) put(name string, data []byte) error {
	if err := t.root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	pending, err := atomicfile.PrepareAs(t.root, name+tempSuffix, data, 0o644)
	if err != nil {
		return err
	}
	return pending.Replace(name)
}

// removeStale removes our files that are no longer wanted, and the directories that become empty by that.
func (t *target) removeStale() error {
	for _, name := range slices.Sorted(maps.Keys(t.noted)) {
		if _, wanted := t.wanted[name]; wanted {
			continue
		}
		if err := t.root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if err := t.removeIfEmpty(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *target) removeIfEmpty(dir string) error {
	entries, err := fs.ReadDir(t.root.FS(), dir)
	if errors.Is(err, fs.ErrNotExist) || len(entries) > 0 {
		return nil
	}
	if err != nil {
		return err
	}
	return t.root.Remove(dir)
}
