package tree_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/tree"
)

func newRendering(files map[string]string) kustomize.Rendering {
	r := kustomize.Rendering{Files: map[string][]byte{}}
	for name, text := range files {
		r.Files[name] = []byte(text)
	}
	return r
}

// readAllFiles skips the checksum file.
func readAllFiles(t testing.TB, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || name == tree.ChecksumFileName {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		out[name] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func writeFile(t testing.TB, dir, name, text string) {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func mustWriteTree(t testing.TB, dir string, files map[string]string) {
	t.Helper()
	if err := tree.Write(dir, newRendering(files), tree.Options{}); err != nil {
		t.Fatal(err)
	}
}

var initialFiles = map[string]string{"base/a.yaml": "a", "base/b.yaml": "b", "overlays/x/k.yaml": "x", "overlays/y/k.yaml": "y"}

func TestWriteReplacesManagedFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "deep")
	mustWriteTree(t, dir, initialFiles)
	if got := readAllFiles(t, dir); !maps.Equal(got, initialFiles) {
		t.Errorf("got %v", got)
	}
	two := map[string]string{"base/a.yaml": "a2", "overlays/x/k.yaml": "x"}
	mustWriteTree(t, dir, two)
	if got := readAllFiles(t, dir); !maps.Equal(got, two) {
		t.Errorf("got %v", got)
	}
	if _, err := os.Stat(filepath.Join(dir, "overlays", "y")); !os.IsNotExist(err) {
		t.Errorf("the emptied directory is still there: %v", err)
	}
}

func TestWriteIsIdempotent(t *testing.T) {
	dir := t.TempDir()
	mustWriteTree(t, dir, initialFiles)
	before, err := os.Stat(filepath.Join(dir, "base/a.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	checksums, _ := os.ReadFile(filepath.Join(dir, tree.ChecksumFileName))
	mustWriteTree(t, dir, initialFiles)
	after, err := os.Stat(filepath.Join(dir, "base/a.yaml"))
	if err != nil || !os.SameFile(before, after) {
		t.Errorf("the file was rewritten: %v", err)
	}
	if again, _ := os.ReadFile(filepath.Join(dir, tree.ChecksumFileName)); string(again) != string(checksums) {
		t.Errorf("the manifest differs:\n%s\n%s", checksums, again)
	}
}

func TestWriteRefusesConflicts(t *testing.T) {
	two := map[string]string{"base/a.yaml": "new"}
	tests := []struct {
		name   string
		before func(t *testing.T, dir string)
		force  bool // whether Force succeeds
	}{
		{
			"files of others",
			func(t *testing.T, dir string) {
				writeFile(t, dir, "notes.txt", "mine")
				writeFile(t, dir, "base/own.yaml", "mine")
			},
			false,
		},
		{"a foreign file where ours would be", func(t *testing.T, dir string) { writeFile(t, dir, "base/a.yaml", "mine") }, false},
		{"a file changed by hand", func(t *testing.T, dir string) {
			mustWriteTree(t, dir, initialFiles)
			writeFile(t, dir, "base/a.yaml", "mine")
		}, true},
		{"a stale file changed by hand", func(t *testing.T, dir string) {
			mustWriteTree(t, dir, initialFiles)
			writeFile(t, dir, "base/b.yaml", "mine")
		}, true},
		{"a damaged manifest", func(t *testing.T, dir string) { writeFile(t, dir, tree.ChecksumFileName, "what\n") }, false},
		{
			"a manifest that leads out",
			func(t *testing.T, dir string) {
				writeFile(t, dir, tree.ChecksumFileName, strings.Repeat("0", 64)+"  ../x\n")
			},
			false,
		},
		{"a link to a file", func(t *testing.T, dir string) { symlinkToOutside(t, dir, "base/a.yaml") }, false},
		{"a link to a directory", func(t *testing.T, dir string) { symlinkToOutside(t, dir, "base") }, false},
		{"the path is a file", func(t *testing.T, dir string) {
			mustRemove(t, dir)
			writeFile(t, filepath.Dir(dir), filepath.Base(dir), "x")
		}, false},
	}
	var output strings.Builder
	for _, test := range tests {
		dir := t.TempDir()
		test.before(t, dir)
		var before map[string]string
		if !strings.HasPrefix(test.name, "the path") && !strings.HasPrefix(test.name, "a link") {
			before = readAllFiles(t, dir)
		}
		err := tree.Write(dir, newRendering(two), tree.Options{})
		fmt.Fprintf(&output, "%s: %s\n", test.name, strings.TrimSpace(strings.ReplaceAll(fmt.Sprint(err), dir, "DIR")))
		if before != nil && !maps.Equal(before, readAllFiles(t, dir)) {
			t.Errorf("%s: refused, but changed %v to %v", test.name, before, readAllFiles(t, dir))
		}
		if err := tree.Write(dir, newRendering(two), tree.Options{Force: true}); (err == nil) != test.force {
			t.Errorf("%s: forced: %v", test.name, err)
		}
	}
	golden.Assert(t, output.String(), "errors-write.golden")
}

// symlinkToOutside links name to a path outside dir, and asserts at cleanup that the target is unchanged.
func symlinkToOutside(t *testing.T, dir, name string) {
	t.Helper()
	outside := t.TempDir()
	writeFile(t, outside, "a.yaml", "outside")
	target := outside
	if strings.HasSuffix(name, ".yaml") {
		target = filepath.Join(outside, "a.yaml")
	}
	if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if got := readAllFiles(t, outside); !maps.Equal(got, map[string]string{"a.yaml": "outside"}) {
			t.Errorf("a file outside the directory was changed to %v", got)
		}
	})
}

func TestUnmanagedFileListIsTruncated(t *testing.T) {
	dir := t.TempDir()
	for i := range 100 {
		writeFile(t, dir, fmt.Sprintf("photos/%03d.jpg", i), "x")
	}
	err := tree.Write(dir, newRendering(initialFiles), tree.Options{})
	if err == nil || !strings.Contains(err.Error(), "photos/019.jpg") || strings.Contains(err.Error(), "photos/020.jpg") {
		t.Errorf("got %v", err)
	}
}

func TestIdenticalFilesAreAdopted(t *testing.T) {
	dir := t.TempDir()
	for name, text := range initialFiles {
		writeFile(t, dir, name, text)
	}
	mustWriteTree(t, dir, initialFiles)
	mustWriteTree(t, dir, map[string]string{"base/a.yaml": "a"})
	if got := readAllFiles(t, dir); len(got) != 1 {
		t.Errorf("got %v", got)
	}
}

func TestDeletedFilesAreRestored(t *testing.T) {
	dir := t.TempDir()
	mustWriteTree(t, dir, initialFiles)
	if err := os.RemoveAll(filepath.Join(dir, "overlays")); err != nil {
		t.Fatal(err)
	}
	mustWriteTree(t, dir, initialFiles)
	if got := readAllFiles(t, dir); !maps.Equal(got, initialFiles) {
		t.Errorf("got %v", got)
	}
}

func TestChecksumFilePassesSha256sum(t *testing.T) {
	sha256sum := "shasum" // macOS has it; it infers the algorithm from the length of the checksums
	if _, err := exec.LookPath(sha256sum); err != nil {
		sha256sum = "sha256sum"
	}
	dir := t.TempDir()
	mustWriteTree(t, dir, initialFiles)
	check := exec.CommandContext(t.Context(), sha256sum, "--check", "--strict", tree.ChecksumFileName)
	check.Dir = dir
	out, err := check.CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s", err, out)
	}
	if lines := strings.Split(strings.TrimSpace(string(out)), "\n"); len(lines) != len(initialFiles) || !slices.IsSorted(lines) {
		t.Errorf("checked %q", lines)
	}
}

// An interrupted Write leaves some files replaced, both sets of checksums, and a partial temporary file.
func TestWriteRecoversFromInterruption(t *testing.T) {
	names := []string{"base/a.yaml", "base/b.yaml", "overlays/x/k.yaml", "overlays/y/k.yaml"}
	files := rapid.MapOf(rapid.SampledFrom(names), rapid.SampledFrom([]string{"1", "2", "3"}))
	parent := t.TempDir()
	rapid.Check(t, func(rt *rapid.T) {
		dir, err := os.MkdirTemp(parent, "") //nolint:usetesting // one directory per case, not per test
		if err != nil {
			rt.Fatal(err)
		}
		before, during, after := files.Draw(rt, "before"), files.Draw(rt, "during"), files.Draw(rt, "after")
		mustWriteTree(t, dir, before)
		simulateInterruptedWrite(t, dir, before, during, rapid.IntRange(0, len(names)+1).Draw(rt, "steps"))
		mustWriteTree(t, dir, after)
		if got := readAllFiles(t, dir); !maps.Equal(got, after) {
			rt.Fatalf("got %v, want %v", got, after)
		}
		if checksums, _ := os.ReadFile(filepath.Join(dir, tree.ChecksumFileName)); strings.Count(string(checksums), "  ") != len(after) {
			rt.Fatalf("the manifest is not in its final state:\n%s", checksums)
		}
	})
}

// simulateInterruptedWrite leaves dir as if a Write of during over before had been killed after the given number of steps.
func simulateInterruptedWrite(t *testing.T, dir string, before, during map[string]string, steps int) {
	t.Helper()
	both := checksumLines(before) + checksumLines(during)
	if steps == 0 {
		writeFile(t, dir, tree.ChecksumFileName+".quorate-tmp", both[:len(both)/2])
		return
	}
	writeFile(t, dir, tree.ChecksumFileName, both)
	for _, name := range slices.Sorted(maps.Keys(during)) {
		if steps--; steps == 0 {
			writeFile(t, dir, name+".quorate-tmp", during[name][:0])
			return
		}
		writeFile(t, dir, name, during[name])
	}
}

func checksumLines(files map[string]string) string {
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(&lines, "%x  %s\n", sha256.Sum256([]byte(files[name])), name)
	}
	return lines.String()
}

func mustRemove(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}
