package atomicfile_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/atomicfile"
)

// assertDirContents checks that dir contains exactly the files in want.
func assertDirContents(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) != len(want) {
		t.Errorf("%d files, want %d (%v)", len(entries), len(want), err)
	}
	for name, text := range want {
		if data, err := os.ReadFile(filepath.Join(dir, name)); string(data) != text || err != nil {
			t.Errorf("%s holds %q, want %q (%v)", name, data, text, err)
		}
	}
}

func TestReplaceAndCreate(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	for _, text := range []string{"one", "two"} {
		pending, err := atomicfile.Prepare(file, []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(pending.Replace(file), atomicfile.SyncDir(dir)); err != nil {
			t.Fatal(err)
		}
		assertDirContents(t, dir, map[string]string{"file": text})
	}
	pending, err := atomicfile.Prepare(file, []byte("three"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := pending.Create(file); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a file was created over another: %v", err)
	}
	assertDirContents(t, dir, map[string]string{"file": "two"})
}

func TestFailureLeavesNoTempFile(t *testing.T) {
	dir := t.TempDir()
	failure := errors.New("no such owner")
	if _, err := atomicfile.Prepare(filepath.Join(dir, "file"), nil, func(*os.File) error { return failure }); !errors.Is(err, failure) {
		t.Errorf("got %v", err)
	}
	pending, err := atomicfile.Prepare(filepath.Join(dir, "file"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := pending.Replace(filepath.Join(dir, "missing", "file")); err == nil {
		t.Error("a file was put into a directory that does not exist")
	}
	assertDirContents(t, dir, nil)
}

func TestPrepareAsReplacesLeftoverSymlink(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if err := errors.Join(root.WriteFile("theirs", []byte("theirs"), 0o600), root.Symlink("theirs", "file.new")); err != nil {
		t.Fatal(err)
	}
	pending, err := atomicfile.PrepareAs(root, "file.new", []byte("ours"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if err := pending.Replace("file"); err != nil {
		t.Fatal(err)
	}
	assertDirContents(t, dir, map[string]string{"file": "ours", "theirs": "theirs"})
}
