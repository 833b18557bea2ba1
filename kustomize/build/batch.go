package build

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"reflect"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// Built is the result of building one directory.
type Built struct {
	Dir     string
	YAML    []byte           // as returned by Build; nil for AllObjects
	Objects []map[string]any // as returned by Objects; owned by the caller
	Err     error            // if set, YAML and Objects are nil
}

// minTemplateGroupSize is the smallest group that justifies the two builds that create and verify a template.
const minTemplateGroupSize = 3

// All builds several directories from the same files. The results are in order, and equal those of Build and Objects for each directory.
//
// Overlays often differ only in a few scalars (see signature.go). Such a group is built once with placeholders, which are then
// substituted for each directory in parallel. One member is also built normally; if a single byte differs, so is the whole group.
func All(files map[string][]byte, dirs []string) []Built {
	return (&batchBuilder{files: files}).buildAll(dirs)
}

// AllObjects is All without the YAML, which makes it several times faster.
func AllObjects(files map[string][]byte, dirs []string) []Built {
	return (&batchBuilder{files: files, omitsYAML: true}).buildAll(dirs)
}

func (w *batchBuilder) buildAll(dirs []string) []Built {
	w.results = make([]Built, len(dirs))
	for i, dir := range dirs {
		w.results[i].Dir = dir
	}
	memFS, err := newInMemoryFS(w.files)
	if err != nil {
		for i := range w.results {
			w.results[i].Err = fmt.Errorf("cannot build %s: %w", dirs[i], err)
		}
		return w.results
	}
	w.memFS, w.needsFullSchema = memFS, needsFullSchema(w.files)
	for _, group := range w.groupBySignature() {
		w.buildGroup(group)
	}
	return w.results
}

// batchBuilder holds the state of one call of All.
type batchBuilder struct {
	files           map[string][]byte
	memFS           filesys.FileSystem
	needsFullSchema bool
	omitsYAML       bool
	results         []Built
}

func newInMemoryFS(files map[string][]byte) (filesys.FileSystem, error) {
	memFS := escapingFS{filesys.MakeFsInMemory()}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := memFS.WriteFile(path.Join("/", name), files[name]); err != nil {
			return nil, fmt.Errorf("cannot load %s into memory: %w", name, err)
		}
	}
	return memFS, nil
}

// buildDir returns the YAML of one directory.
func (w *batchBuilder) buildDir(dir string) (out []byte, err error) {
	err = w.run(dir, newLoadLog(nil), func(built resmap.ResMap) (err error) {
		out, err = marshalResources(built)
		return err
	})
	return out, err
}

// buildObjects returns the objects of one directory. Its errors are less precise than those of buildDir and Objects.
func (w *batchBuilder) buildObjects(dir string, loads *loadLog) (out []map[string]any, err error) {
	err = w.run(dir, loads, func(built resmap.ResMap) (err error) {
		out, err = decodeResources(built)
		return err
	})
	return out, err
}

func (w *batchBuilder) run(dir string, loads *loadLog, read func(resmap.ResMap) error) error {
	buildMutex.Lock()
	defer buildMutex.Unlock()
	defer installSchema(w.needsFullSchema)()
	if err := runKustomize(w.memFS, path.Join("/", dir), loads, read); err != nil {
		return fmt.Errorf("cannot build %s: %w", dir, w.redactError(err))
	}
	return nil
}

type groupMember struct {
	resultIndex int
	files       overlayFiles
	signature   overlaySignature
}

// groupBySignature keeps the given order within each group.
func (w *batchBuilder) groupBySignature() [][]groupMember {
	members := make([]groupMember, len(w.results))
	share := !mayUseCustomSchema(w.files) && canShareBuilds(w.files, w.overlayDirs())
	filesByDir, shared := w.filesByDirectory()
	runInParallel(len(w.results), func(i int) {
		members[i] = groupMember{resultIndex: i}
		if dir := w.results[i].Dir; share {
			members[i].files = readOverlay(w.files, dir, filesByDir[dir], shared)
			members[i].signature = computeSignature(dir, members[i].files)
		}
	})
	var groups [][]groupMember
	groupIndex := map[string]int{}
	for _, m := range members {
		at, known := groupIndex[m.signature.key]
		if m.signature.key == "" || !known {
			groupIndex[m.signature.key] = len(groups)
			groups = append(groups, []groupMember{m})
			continue
		}
		groups[at] = append(groups[at], m)
	}
	return groups
}

func (w *batchBuilder) overlayDirs() []string {
	out := make([]string, len(w.results))
	for i, b := range w.results {
		out[i] = b.Dir
	}
	return out
}

// filesByDirectory returns the sorted files below each directory, and the contents of all other files.
func (w *batchBuilder) filesByDirectory() (out map[string][]string, shared [][]byte) {
	out = map[string][]string{}
	for _, b := range w.results {
		out[b.Dir] = nil
	}
	for _, name := range slices.Sorted(maps.Keys(w.files)) {
		isShared := true
		for dir := path.Dir(name); dir != "." && dir != "/"; dir = path.Dir(dir) {
			if _, wanted := out[dir]; wanted {
				out[dir], isShared = append(out[dir], name), false
			}
		}
		if isShared {
			shared = append(shared, w.files[name])
		}
	}
	return out, shared
}

// buildGroup builds every member, from a template if the group has one.
func (w *batchBuilder) buildGroup(group []groupMember) {
	if len(group) < minTemplateGroupSize {
		w.buildEach(group)
		return
	}
	last := group[len(group)-1]
	w.buildEach([]groupMember{last})
	m, err := w.createTemplate(group[0])
	if err != nil || !w.templateMatchesBuild(last, m) {
		w.buildEach(group[:len(group)-1])
		return
	}
	runInParallel(len(group)-1, func(i int) {
		b := &w.results[group[i].resultIndex]
		if b.YAML, b.Objects = m.instantiate(group[i].signature.values); w.omitsYAML {
			b.YAML = nil
		}
	})
}

// templateMatchesBuild reports whether the template reproduces kustomize's result for this member.
func (w *batchBuilder) templateMatchesBuild(built groupMember, m buildTemplate) bool {
	b := w.results[built.resultIndex]
	if b.Err != nil {
		return false
	}
	text, objects := m.instantiate(built.signature.values)
	return (w.omitsYAML || bytes.Equal(text, b.YAML)) && reflect.DeepEqual(objects, b.Objects)
}

func (w *batchBuilder) buildEach(members []groupMember) {
	for _, m := range members {
		b := &w.results[m.resultIndex]
		if w.omitsYAML {
			var isBuilt bool
			if b.Objects, isBuilt = w.buildWithCopiedAccounts(b.Dir); isBuilt {
				continue
			}
			if b.Objects, b.Err = w.buildObjects(b.Dir, newLoadLog(nil)); b.Err == nil {
				continue
			}
		}
		if b.YAML, b.Err = w.buildDir(b.Dir); b.Err == nil {
			b.Objects, b.Err = Objects(b.YAML)
		}
		if b.Err != nil || w.omitsYAML {
			b.YAML = nil
		}
	}
}

// runInParallel runs a task for 0 … n-1, at most GOMAXPROCS at a time.
func runInParallel(n int, task func(int)) {
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i := range n {
		group.Go(func() error {
			task(i)
			return nil
		})
	}
	_ = group.Wait() // the tasks return no errors
}
