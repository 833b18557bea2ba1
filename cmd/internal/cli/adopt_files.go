package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
)

// writeAdoptedFiles writes files under dir without overwriting any. If an existing file has different content, nothing is written. Other
// files are ignored, except for manifests in base/, which would become part of the deployment.
func writeAdoptedFiles(dir string, files map[string][]byte) error {
	var problems *multierror.Error
	var missing []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(dir, filepath.FromSlash(name))
		existing, err := os.ReadFile(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			missing = append(missing, name)
		case err != nil:
			problems = multierror.Append(problems, err)
		case !bytes.Equal(existing, files[name]):
			problems = multierror.Append(problems, fmt.Errorf("%s already exists and does not match the running database. Move the "+
				"file, or choose another --output-dir. To change the database to match the file instead, run `quorate apply -f %s`",
				path, filepath.Join(dir, "topology.yaml")))
		}
	}
	problems = multierror.Append(problems, checkUnexpectedBaseFiles(filepath.Join(dir, "base"), files)...)
	if err := problems.ErrorOrNil(); err != nil {
		return err
	}
	for _, name := range missing {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := createDir(filepath.Dir(path)); err != nil {
			return fmt.Errorf("cannot write %s: %w", path, err)
		}
		if err := createAndSyncFile(path, files[name]); err != nil {
			return err
		}
	}
	return nil
}

// createDir creates a directory and its parents. The error names the directory that could not be created, instead of the system call.
func createDir(dir string) error {
	err := os.MkdirAll(dir, 0o755)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return &fs.PathError{Op: "cannot create directory", Path: failed.Path, Err: failed.Err}
	}
	return err
}

// createAndSyncFile creates a file that must not exist yet, and fsyncs it.
func createAndSyncFile(path string, data []byte) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	_, err = file.Write(data)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, errors.Join(err, os.Remove(path)))
	}
	return nil
}

// checkUnexpectedBaseFiles returns an error for each YAML file in base that adopt did not generate.
func checkUnexpectedBaseFiles(base string, files map[string][]byte) []error {
	var errs []error
	err := filepath.WalkDir(base, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		relative, err := filepath.Rel(filepath.Dir(base), path)
		if _, generated := files[filepath.ToSlash(relative)]; !generated && strings.HasSuffix(path, ".yaml") {
			errs = append(errs, fmt.Errorf("%s already exists and is not part of the running database's manifests. Move the file, or "+
				"choose another --output-dir", path))
		}
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		errs = append(errs, err)
	}
	return errs
}
