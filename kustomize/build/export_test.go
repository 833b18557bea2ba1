package build

import (
	"bytes"
	"runtime/debug"
)

func CheckLinked(info *debug.BuildInfo) error { return checkLinked(info) }

// FromTemplate counts the directories built from a template, and reports whether each equals kustomize's result. All compares only one
// per group.
func FromTemplate(files map[string][]byte, dirs []string) (n int, right bool) {
	memory, err := inMemory(files)
	if err != nil {
		return 0, false
	}
	w := &builder{files: files, memory: memory, out: make([]Built, len(dirs)), ownSchema: bringsSchema(files)}
	for i, dir := range dirs {
		w.out[i].Dir = dir
	}
	for _, group := range w.groups() {
		m, err := w.templateOf(group[0])
		if len(group) < minGroup || err != nil {
			continue
		}
		for _, member := range group {
			got, _ := m.fill(member.signature.values)
			want, err := w.kustomize(w.out[member.at].Dir)
			if err != nil || !bytes.Equal(got, want) {
				return n, false
			}
			n++
		}
	}
	return n, true
}
