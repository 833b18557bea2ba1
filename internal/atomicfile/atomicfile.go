// Package atomicfile replaces files atomically: a reader sees either the complete old content or the complete new content, even after a
// crash. Start with [Prepare], which writes and syncs a temporary file in the same directory, and [Pending.Replace], which renames it.
package atomicfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Files is the file system that holds the temporary file and its target, such as an *os.Root.
type Files interface {
	OpenFile(name string, flag int, mode fs.FileMode) (*os.File, error)
	Rename(from, to string) error
	Link(from, to string) error
	Remove(name string) error
}

// OSFiles implements [Files] with the functions of package os.
type OSFiles struct{}

var (
	_ Files = OSFiles{}
	_ Files = (*os.Root)(nil)
)

// OpenFile calls os.OpenFile.
func (OSFiles) OpenFile(name string, flag int, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, mode)
}

// Rename calls os.Rename.
func (OSFiles) Rename(from, to string) error { return os.Rename(from, to) }

// Link calls os.Link.
func (OSFiles) Link(from, to string) error { return os.Link(from, to) }

// Remove calls os.Remove.
func (OSFiles) Remove(name string) error { return os.Remove(name) }

// Pending is a synced temporary file that has not been moved into place yet.
type Pending struct {
	files Files
	name  string
}

// Prepare writes data to a uniquely named temporary file next to path, with mode 0600. The optional setup function can change the file's
// mode or owner.
func Prepare(path string, data []byte, setup func(*os.File) error) (*Pending, error) {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return nil, err
	}
	return writeAndSync(OSFiles{}, f.Name(), f, data, setup)
}

// PrepareWithMode is Prepare with the given mode, less the umask.
func PrepareWithMode(path string, data []byte, mode fs.FileMode) (*Pending, error) {
	return PrepareAs(OSFiles{}, filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+"."+rand.Text()[:10]), data, mode)
}

// PrepareAs writes data to a temporary file with exactly this name. It replaces a file left by a killed process, so repeated crashes
// cannot fill the disk. It does not follow symlinks.
func PrepareAs(files Files, name string, data []byte, mode fs.FileMode) (*Pending, error) {
	if err := files.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := files.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return nil, err
	}
	return writeAndSync(files, name, f, data, nil)
}

func writeAndSync(files Files, name string, f *os.File, data []byte, setup func(*os.File) error) (*Pending, error) {
	_, err := f.Write(data)
	if err == nil && setup != nil {
		err = setup(f)
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, errors.Join(err, files.Remove(name))
	}
	return &Pending{files, name}, nil
}

// Replace renames the temporary file to name, replacing any existing file. On failure, it removes the temporary file.
func (p *Pending) Replace(name string) error {
	if err := p.files.Rename(p.name, name); err != nil {
		return errors.Join(err, p.files.Remove(p.name))
	}
	return nil
}

// Create links the temporary file to name. If name exists, it returns fs.ErrExist and leaves that file unchanged.
func (p *Pending) Create(name string) error {
	defer p.Discard()
	return p.files.Link(p.name, name)
}

// Discard removes the temporary file.
func (p *Pending) Discard() { _ = p.files.Remove(p.name) } // a leftover file is harmless

// SyncDir fsyncs a directory, which makes a new or renamed file in it survive a crash.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
