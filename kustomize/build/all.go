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
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/openapi"
)

// Built is the result of building one directory.
type Built struct {
	Dir     string
	YAML    []byte           // as returned by Build
	Objects []map[string]any // as returned by Objects; owned by the caller
	Err     error            // if set, YAML and Objects are nil
}

// minGroup is the smallest group that justifies the two builds that create and verify a template.
const minGroup = 3

// All builds several directories from the same files. The results are in order, and equal those of Build and Objects for each directory.
//
// Overlays often differ only in a few scalars (see signature.go). Such a group is built once with placeholders, which are then
// substituted for each directory in parallel. One member is also built normally; if a single byte differs, so is the whole group.
func All(files map[string][]byte, dirs []string) []Built {
	w := &builder{files: files, out: make([]Built, len(dirs))}
	for i, dir := range dirs {
		w.out[i].Dir = dir
	}
	memory, err := inMemory(files)
	if err != nil {
		for i := range w.out {
			w.out[i].Err = fmt.Errorf("cannot build %s: %w", dirs[i], err)
		}
		return w.out
	}
	w.memory, w.ownSchema = memory, bringsSchema(files)
	for _, group := range w.groups() {
		w.buildGroup(group)
	}
	return w.out
}

// builder holds the state of one call of All.
type builder struct {
	files     map[string][]byte
	memory    filesys.FileSystem
	ownSchema bool
	out       []Built
}

func inMemory(files map[string][]byte) (filesys.FileSystem, error) {
	memory := anyNames{filesys.MakeFsInMemory()}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := memory.WriteFile(path.Join("/", name), files[name]); err != nil {
			return nil, fmt.Errorf("cannot load %s into memory: %w", name, err)
		}
	}
	return memory, nil
}

// kustomize runs kustomize on one directory.
func (w *builder) kustomize(dir string) ([]byte, error) {
	oneAtATime.Lock()
	defer oneAtATime.Unlock()
	if w.ownSchema {
		openapi.ResetOpenAPI()
		defer openapi.ResetOpenAPI()
	}
	out, err := run(w.memory, path.Join("/", dir))
	if err != nil {
		return nil, fmt.Errorf("cannot build %s: %w", dir, w.shown(err))
	}
	return out, nil
}

type member struct {
	at        int
	signature signature
}

// groups keeps the given order within each group.
func (w *builder) groups() [][]member {
	members := make([]member, len(w.out))
	share := !w.ownSchema && shareable(w.files, w.dirs())
	inside := w.filesOf()
	inParallel(len(w.out), func(i int) {
		members[i] = member{at: i}
		if share {
			members[i].signature = signatureOf(w.files, w.out[i].Dir, inside[w.out[i].Dir])
		}
	})
	var groups [][]member
	place := map[string]int{}
	for _, m := range members {
		at, known := place[m.signature.key]
		if m.signature.key == "" || !known {
			place[m.signature.key] = len(groups)
			groups = append(groups, []member{m})
			continue
		}
		groups[at] = append(groups[at], m)
	}
	return groups
}

func (w *builder) dirs() []string {
	out := make([]string, len(w.out))
	for i, b := range w.out {
		out[i] = b.Dir
	}
	return out
}

// filesOf returns the sorted files below each directory.
func (w *builder) filesOf() map[string][]string {
	out := map[string][]string{}
	for _, b := range w.out {
		out[b.Dir] = nil
	}
	for _, name := range slices.Sorted(maps.Keys(w.files)) {
		for dir := path.Dir(name); dir != "." && dir != "/"; dir = path.Dir(dir) {
			if _, wanted := out[dir]; wanted {
				out[dir] = append(out[dir], name)
			}
		}
	}
	return out
}

// buildGroup builds every member, from a template if the group has one.
func (w *builder) buildGroup(group []member) {
	if len(group) < minGroup {
		w.buildEach(group)
		return
	}
	last := group[len(group)-1]
	w.buildEach([]member{last})
	m, err := w.templateOf(group[0])
	if err != nil || !w.matches(last, m) {
		w.buildEach(group[:len(group)-1])
		return
	}
	inParallel(len(group)-1, func(i int) {
		b := &w.out[group[i].at]
		b.YAML, b.Objects = m.fill(group[i].signature.values)
	})
}

// matches reports whether the template reproduces kustomize's result for this member.
func (w *builder) matches(built member, m template) bool {
	b := w.out[built.at]
	if b.Err != nil {
		return false
	}
	text, objects := m.fill(built.signature.values)
	return bytes.Equal(text, b.YAML) && reflect.DeepEqual(objects, b.Objects)
}

func (w *builder) buildEach(members []member) {
	for _, m := range members {
		b := &w.out[m.at]
		if b.YAML, b.Err = w.kustomize(b.Dir); b.Err == nil {
			b.Objects, b.Err = Objects(b.YAML)
		}
		if b.Err != nil {
			b.YAML = nil
		}
	}
}

// inParallel runs a task for 0 … n-1, at most GOMAXPROCS at a time.
func inParallel(n int, task func(int)) {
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
