package build

import (
	"bytes"
	"runtime/debug"
)

func CheckKustomizeVersion(info *debug.BuildInfo) error { return checkKustomizeVersion(info) }

// VerifyTemplatedBuilds counts the directories built from a template, and reports whether each equals kustomize's result. All compares
// only one per group.
func VerifyTemplatedBuilds(files map[string][]byte, dirs []string) (n int, allMatch bool) {
	memFS, err := newInMemoryFS(files)
	if err != nil {
		return 0, false
	}
	w := &batchBuilder{files: files, memFS: memFS, results: make([]Built, len(dirs)), needsFullSchema: needsFullSchema(files)}
	for i, dir := range dirs {
		w.results[i].Dir = dir
	}
	for _, group := range w.groupBySignature() {
		m, err := w.createTemplate(group[0])
		if len(group) < minTemplateGroupSize || err != nil {
			continue
		}
		for _, member := range group {
			got, _ := m.instantiate(member.signature.values)
			want, err := w.buildDir(w.results[member.resultIndex].Dir)
			if err != nil || !bytes.Equal(got, want) {
				return n, false
			}
			n++
		}
	}
	return n, true
}

// CopiesAccounts reports whether AllObjects builds a directory without most of the webhook's accounts.
func CopiesAccounts(files map[string][]byte, dir string) bool {
	memFS, err := newInMemoryFS(files)
	if err != nil {
		return false
	}
	_, isCopied := (&batchBuilder{files: files, memFS: memFS}).buildWithCopiedAccounts(dir)
	return isCopied
}
