package podtools

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/internal/atomicfile"
)

// lostAndFound is a directory that belongs to the file system, at the root of a volume.
const lostAndFound = "lost+found"

// syncEvery limits the dirty pages, which count towards the container's memory limit, and the duration of the last fsync.
const syncEvery = 32 << 20

// install copies this executable into a directory.
func install(_ streams, args []string) error {
	if args[1] != Protocol {
		return fmt.Errorf("this image implements helper protocol %s, not %s", Protocol, args[1])
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	to := filepath.Join(args[0], "quorate")
	if err := errors.Join(os.RemoveAll(to), copyFile(self, to)); err != nil {
		return err
	}
	return os.Chmod(to, 0o755) // the database container may run as another user
}

// printDigest prints a file's size and digest.
func printDigest(s streams, args []string) error {
	file, err := os.Open(args[0])
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	hash := sha256.New()
	size, err := io.Copy(hash, file)
	if err == nil {
		_, err = fmt.Fprintf(s.out, "%d sha256:%x", size, hash.Sum(nil))
	}
	return err
}

// printSize prints a file's size, or 0 if it is missing.
func printSize(s streams, args []string) error {
	var size int64
	if info, err := os.Stat(args[0]); err == nil {
		size = info.Size()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_, err := fmt.Fprint(s.out, size)
	return err
}

// acknowledgeTimeout keeps a lost client from holding the pod.
const acknowledgeTimeout = 10 * time.Minute

// send writes a file to standard output. With an offset, it exits only when standard input delivers a byte or ends, because a container
// runtime may drop the buffered output of a process that has exited.
func send(s streams, args []string) error {
	file, err := os.Open(args[0])
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if err := seek(file, args[1]); err != nil {
		return err
	}
	if _, err = io.Copy(s.out, file); err != nil {
		return err
	}
	acknowledged := make(chan struct{})
	go func() {
		_, _ = s.in.Read(make([]byte, 1))
		close(acknowledged)
	}()
	select {
	case <-acknowledged:
	case <-time.After(acknowledgeTimeout):
	}
	return nil
}

func seek(file *os.File, offset string) error {
	n, err := strconv.ParseInt(offset, 10, 64)
	if err == nil {
		_, err = file.Seek(n, io.SeekStart)
	}
	return err
}

// receiveAt writes a number of bytes from standard input at an offset, and keeps what has arrived if the input ends early. It does not
// append, because the process of a broken connection may still be writing the same bytes.
func receiveAt(s streams, args []string) error {
	length, err := strconv.ParseInt(args[2], 10, 64)
	if err := errors.Join(err, os.MkdirAll(filepath.Dir(args[0]), 0o700)); err != nil {
		return err
	}
	file, err := os.OpenFile(args[0], os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if err := seek(file, args[1]); err != nil {
		return errors.Join(err, file.Close())
	}
	written, err := writeAndClose(file, io.LimitReader(s.in, length))
	if err == nil && written != length {
		err = fmt.Errorf("%s %d of %d bytes", StreamEnded, written, length)
	}
	return err
}

// StreamEnded starts the error of a command whose standard input ended early.
const StreamEnded = "the stream ended after"

// writeFile creates a file, and flushes it to disk.
func writeFile(path string, from io.Reader) (size int64, err error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, err
	}
	return writeAndClose(file, from)
}

func writeAndClose(file *os.File, from io.Reader) (size int64, err error) {
	defer func() { err = errors.Join(err, file.Close()) }()
	for {
		n, err := io.CopyN(file, from, syncEvery)
		size += n
		if err != nil && !errors.Is(err, io.EOF) {
			return size, err
		}
		if err := file.Sync(); err != nil || n < syncEvery {
			return size, err
		}
	}
}

func unreadable(err error) error { return exitError{err, ExitUnreadable} }

// sourceReader distinguishes read errors from write errors.
type sourceReader struct{ file *os.File }

func (r sourceReader) Read(p []byte) (int, error) {
	n, err := r.file.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = unreadable(err)
	}
	return n, err
}

func copyFile(from, to string) error {
	file, err := os.Open(from)
	if err != nil {
		return unreadable(err)
	}
	defer func() { _ = file.Close() }()
	_, err = writeFile(to, sourceReader{file})
	return err
}

// copyDirectory copies a directory in which each required pattern matches a non-empty file. It refuses symbolic links, through which a
// program that runs on the copy could modify the original.
func copyDirectory(_ streams, args []string) error {
	from, to := args[0], args[1]
	source := os.DirFS(from)
	for _, pattern := range args[2:] {
		matches, _ := fs.Glob(source, pattern)
		if !slices.ContainsFunc(matches, func(name string) bool {
			info, err := fs.Stat(source, name)
			return err == nil && info.Size() > 0
		}) {
			if _, err := fs.Stat(source, pattern); errors.Is(err, fs.ErrPermission) { // Glob ignores errors
				return err
			}
			return unreadable(fmt.Errorf("the data directory has no readable %s", pattern))
		}
	}
	return fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return unreadable(err)
		case name == lostAndFound && entry.IsDir():
			return fs.SkipDir
		case entry.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o700)
		case !entry.Type().IsRegular():
			return unreadable(fmt.Errorf("%s in the data directory is not a regular file", name))
		}
		return copyFile(filepath.Join(from, name), filepath.Join(to, name))
	})
}

// moveDirectory replaces the content of a directory, which may be the root of a volume, with that of another. It spares the path KEEP.
func moveDirectory(_ streams, args []string) error {
	from, to := args[0], args[1]
	names, err := listDirectory(from)
	if err != nil {
		return err
	}
	if err := emptyDirectory(to, args[2]); err != nil {
		return err
	}
	for _, name := range names {
		if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return os.Remove(from)
}

// listDirectory omits lost+found. A missing directory is empty.
func listDirectory(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, entry := range entries {
		if entry.Name() != lostAndFound {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// emptyDirectories creates directories, or deletes their content.
func emptyDirectories(_ streams, args []string) error {
	for _, dir := range args {
		if err := emptyDirectory(dir, ""); err != nil {
			return err
		}
	}
	return nil
}

func emptyDirectory(dir, keep string) error {
	names, err := listDirectory(dir)
	for _, name := range names {
		if path := filepath.Join(dir, name); path != keep {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return errors.Join(err, os.MkdirAll(dir, 0o700))
}

func checkEmpty(_ streams, args []string) error {
	names, err := listDirectory(args[0])
	if len(names) > 0 {
		return exitError{fmt.Errorf("%s contains %s", args[0], names[0]), ExitNotEmpty}
	}
	return err
}

func remove(_ streams, args []string) (err error) {
	for _, path := range args {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}

// syncTree flushes the files and directories under a directory to disk.
func syncTree(_ streams, args []string) error {
	return filepath.WalkDir(args[0], func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == lostAndFound && entry.IsDir():
			return fs.SkipDir
		case entry.IsDir():
			return atomicfile.SyncDir(path)
		case !entry.Type().IsRegular():
			return nil
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(file.Sync(), file.Close())
	})
}
