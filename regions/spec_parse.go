package regions

import "reflect"

// Parse decodes a topology strictly, applies defaults and validates it. It returns all problems at once, in file order. The topology is
// nil if the input is not YAML, empty, of another kind, several documents, or far too large. Otherwise it is returned even if invalid,
// but must not be used unless Problems.Errors is empty. The file name is only used in messages.
//
// The result is deterministic.
func Parse(data []byte, file string) (*Topology, Problems) {
	t, problems := decodeAndValidate(data, file)
	return t, addInvisibleCharacterHints(problems, data)
}

func decodeAndValidate(data []byte, file string) (*Topology, Problems) {
	f := newProblemCollector()
	node := readSingleDocument(data, file, f)
	if node == nil || rejectTooManyClusters(node, f) {
		return nil, f.sortedProblems()
	}
	t := &Topology{}
	d := &strictDecoder{problemCollector: f}
	d.decodeNode(node, reflect.ValueOf(t).Elem(), "")
	if d.aborted || f.undecodable[""] {
		return nil, f.sortedProblems()
	}
	t.applyDefaults(f.isSet)
	fillContainerNameInHints(f, t)
	validator{problemCollector: f, t: t}.validateAll()
	return t, f.sortedProblems()
}
