package session

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/confinedfs"
)

// twoWorkTrees returns the files of an empty work tree w and a work tree o with a topology and its base.
func twoWorkTrees(more map[string]string) map[string]string {
	files := map[string]string{
		"w/.git/HEAD": "", "o/.git/HEAD": "", "o/deploy/t.yaml": strings.Replace(customBaseTopologyYAML, "BASE", "../k", 1),
		"o/k/kustomization.yaml": "resources: [all.yaml]\n", "o/k/all.yaml": "-> ../k/d/all.yaml", "o/k/d/all.yaml": statefulSetYAML,
	}
	maps.Copy(files, more)
	return files
}

func tryLoadTopology(t *testing.T, dir, file string, allowedDirs ...string) error {
	t.Helper()
	for i := range allowedDirs {
		allowedDirs[i] = filepath.Join(dir, allowedDirs[i])
	}
	_, err := (&Session{File: filepath.Join(dir, file), AlsoRead: allowedDirs}).LoadDeployment(t.Context())
	return err
}

// The symlink may be anywhere in the path. A symlink to a whole checkout from outside a work tree is allowed.
func TestSymlinkedDirectoriesCannotEscapeWorkTree(t *testing.T) {
	dir := writeFileTree(t, twoWorkTrees(map[string]string{
		"w/deploy": "-> ../o/deploy", "w/far": "-> DIR/o", "w/none": "-> ../none", "by": "-> w/deploy", "home": "-> o",
		"o/deploy/own.yaml":             strings.Replace(customBaseTopologyYAML, "BASE", "k", 1),
		"o/deploy/k/kustomization.yaml": minimalKustomization, "o/deploy/k/db.yaml": statefulSetYAML,
	}))
	for _, file := range []string{"w/deploy/t.yaml", "w/far/deploy/t.yaml", "w/none/t.yaml", "by/t.yaml", "home/../w/deploy/t.yaml"} {
		assert.ErrorContains(t, tryLoadTopology(t, dir, file), confinedfs.OutsideWorkTreeError{WorkTree: filepath.Join(dir,
			"w")}.Error(), file)
	}
	assert.NilError(t, tryLoadTopology(t, dir, "home/deploy/t.yaml"))
	assert.NilError(t, tryLoadTopology(t, dir, "w/deploy/own.yaml", "o"))
	assert.ErrorContains(t, CheckOutputDir(filepath.Join(dir, "w/far/rendered")), "through symlink")
	assert.NilError(t, CheckOutputDir(filepath.Join(dir, "home/rendered")))
}

// The directory may be a second checkout, or the parent of a submodule.
func TestAlsoReadAllowsOtherDirectories(t *testing.T) {
	withBase := func(base string) string { return strings.Replace(customBaseTopologyYAML, "BASE", base, 1) }
	dir := writeFileTree(t, twoWorkTrees(map[string]string{
		"w/t.yaml": withBase("../o/k"), "w/on.yaml": withBase("k"), "w/k/kustomization.yaml": "resources: [../../o/k]\n",
		"o/sub/.git": "gitdir: elsewhere", "o/sub/t.yaml": withBase("../k"), "w/out.yaml": withBase("l"),
		"w/l/kustomization.yaml": fileEmbeddingKustomization,
		"w/l/db.yaml":            statefulSetYAML, "w/l/x": "-> ../../x", "x": secretMarker,
	}))
	for _, file := range []string{"w/t.yaml", "w/on.yaml", "o/sub/t.yaml"} {
		assert.ErrorContains(t, tryLoadTopology(t, dir, file), "--also-read", file)
		assert.ErrorContains(t, tryLoadTopology(t, dir, file, "none"), "--also-read", file)
		assert.NilError(t, tryLoadTopology(t, dir, file, "o"), file)
	}
	assert.ErrorContains(t, tryLoadTopology(t, dir, "w/out.yaml", "o"), "link")
}

func TestPipedTopologyIsConfinedToCurrentWorkTree(t *testing.T) {
	dir := writeFileTree(t, twoWorkTrees(nil))
	for where, allowed := range map[string]bool{"o": true, "w": false, ".": true} {
		from, to, err := os.Pipe()
		assert.NilError(t, err)
		_, err = to.WriteString(strings.Replace(customBaseTopologyYAML, "BASE", "../.."+dir+"/o/k", 1))
		assert.NilError(t, err)
		assert.NilError(t, to.Close())
		t.Chdir(filepath.Join(dir, where))
		_, err = (&Session{File: fmt.Sprintf("/dev/fd/%d", from.Fd())}).LoadDeployment(t.Context())
		assert.NilError(t, from.Close())
		assert.Equal(t, err == nil, allowed, "%s: %v", where, err)
	}
}
