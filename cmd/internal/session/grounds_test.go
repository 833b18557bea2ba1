package session

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/border"
)

// other returns the files of an empty work tree w and a work tree o with a topology and its base.
func other(more map[string]string) map[string]string {
	files := map[string]string{
		"w/.git/HEAD": "", "o/.git/HEAD": "", "o/deploy/t.yaml": strings.Replace(ownStore, "BASE", "../k", 1),
		"o/k/kustomization.yaml": "resources: [all.yaml]\n", "o/k/all.yaml": "-> ../k/d/all.yaml", "o/k/d/all.yaml": ownSet,
	}
	maps.Copy(files, more)
	return files
}

func loaded(t *testing.T, dir, file string, also ...string) error {
	t.Helper()
	for i := range also {
		also[i] = filepath.Join(dir, also[i])
	}
	_, err := (&Session{File: filepath.Join(dir, file), AlsoRead: also}).Load(t.Context())
	return err
}

// The symlink may be anywhere in the path. A symlink to a whole checkout from outside a work tree is allowed.
func TestLinkedDirectories(t *testing.T) {
	dir := laid(t, other(map[string]string{
		"w/deploy": "-> ../o/deploy", "w/far": "-> DIR/o", "w/none": "-> ../none", "by": "-> w/deploy", "home": "-> o",
		"o/deploy/own.yaml": strings.Replace(ownStore, "BASE", "k", 1), "o/deploy/k/kustomization.yaml": only, "o/deploy/k/db.yaml": ownSet,
	}))
	for _, file := range []string{"w/deploy/t.yaml", "w/far/deploy/t.yaml", "w/none/t.yaml", "by/t.yaml", "home/../w/deploy/t.yaml"} {
		assert.ErrorContains(t, loaded(t, dir, file), border.Outside{Tree: filepath.Join(dir, "w")}.Error(), file)
	}
	assert.NilError(t, loaded(t, dir, "home/deploy/t.yaml"))
	assert.NilError(t, loaded(t, dir, "w/deploy/own.yaml", "o"))
	assert.ErrorContains(t, WritesOut(filepath.Join(dir, "w/far/rendered")), "through symlink")
	assert.NilError(t, WritesOut(filepath.Join(dir, "home/rendered")))
}

// The directory may be a second checkout, or the parent of a submodule.
func TestAlsoRead(t *testing.T) {
	store := func(base string) string { return strings.Replace(ownStore, "BASE", base, 1) }
	dir := laid(t, other(map[string]string{
		"w/t.yaml": store("../o/k"), "w/on.yaml": store("k"), "w/k/kustomization.yaml": "resources: [../../o/k]\n",
		"o/sub/.git": "gitdir: elsewhere", "o/sub/t.yaml": store("../k"), "w/out.yaml": store("l"), "w/l/kustomization.yaml": shown,
		"w/l/db.yaml": ownSet, "w/l/x": "-> ../../x", "x": hidden,
	}))
	for _, file := range []string{"w/t.yaml", "w/on.yaml", "o/sub/t.yaml"} {
		assert.ErrorContains(t, loaded(t, dir, file), "--also-read", file)
		assert.ErrorContains(t, loaded(t, dir, file, "none"), "--also-read", file)
		assert.NilError(t, loaded(t, dir, file, "o"), file)
	}
	assert.ErrorContains(t, loaded(t, dir, "w/out.yaml", "o"), "link")
}

func TestBorderOfAPipe(t *testing.T) {
	dir := laid(t, other(nil))
	for where, allowed := range map[string]bool{"o": true, "w": false, ".": true} {
		from, to, err := os.Pipe()
		assert.NilError(t, err)
		_, err = to.WriteString(strings.Replace(ownStore, "BASE", "../.."+dir+"/o/k", 1))
		assert.NilError(t, err)
		assert.NilError(t, to.Close())
		t.Chdir(filepath.Join(dir, where))
		_, err = (&Session{File: fmt.Sprintf("/dev/fd/%d", from.Fd())}).Load(t.Context())
		assert.NilError(t, from.Close())
		assert.Equal(t, err == nil, allowed, "%s: %v", where, err)
	}
}
