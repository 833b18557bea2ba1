// Package load turns a topology file into a valid topology: it decodes the file, reads a profile directory, applies the defaults and
// validates the result. Start with Parse. It also generates the JSON Schemas, and explains YAML errors in other files.
package load

import (
	"io/fs"
	"reflect"
	"slices"

	"quorate.dev/quorate/regions"
)

// Parse decodes a topology strictly, applies defaults and validates it. It returns all problems at once, in file order. The topology is
// nil if the input is not YAML, empty, of another kind, several documents, or far too large. Otherwise it is returned even if invalid,
// but must not be used unless Problems.Errors is empty. The file name is only used in messages.
//
// The result is deterministic. If spec.profile is a directory, Parse neither reads it nor checks the fields that depend on it, and the
// topology cannot be rendered; use ParseWithProfile.
func Parse(data []byte, file string) (*regions.Topology, regions.Problems) {
	return ParseWithProfile(data, file, nil)
}

// ParseRecorded is the regions.ParseFunc for the topologies in a state ConfigMap.
func ParseRecorded(text string) *regions.Topology {
	t, _ := Parse([]byte(text), "")
	return t
}

// ProfileOpener opens the directory that spec.profile names, relative to the topology file.
type ProfileOpener func(dir string) (fs.FS, error)

// ParseWithProfile is Parse for a topology whose profile may be a directory.
func ParseWithProfile(data []byte, file string, open ProfileOpener) (*regions.Topology, regions.Problems) {
	t, problems := decodeAndValidate(data, file, open)
	return t, addInvisibleCharacterHints(problems, data)
}

func decodeAndValidate(data []byte, file string, open ProfileOpener) (*regions.Topology, regions.Problems) {
	f := newProblemCollector()
	node := readSingleDocument(data, file, f)
	if node == nil || rejectTooManyClusters(node, f) {
		return nil, f.sortedProblems()
	}
	t := &regions.Topology{}
	d := &strictDecoder{problemCollector: f}
	d.decodeNode(node, reflect.ValueOf(t).Elem(), "")
	if d.aborted || f.undecodable[""] {
		return nil, f.sortedProblems()
	}
	validator{problemCollector: f, t: t}.readProfileDirectory(file, open)
	applyDefaults(t, f.isSet)
	addPatchHints(f, t)
	validator{problemCollector: f, t: t}.validateAll()
	return t, f.sortedProblems()
}

// OnlyUnknownFields reports whether all errors are unknown fields, which a newer quorate may have written.
func OnlyUnknownFields(ps regions.Problems) bool {
	errs := ps.Errors()
	return len(errs) > 0 && !slices.ContainsFunc(errs, func(p regions.Problem) bool { return p.Code != codeUnknownField })
}
