package regions

import "reflect"

// Parse decodes a topology strictly, applies defaults and validates it. It returns all problems at once, in file order. The topology is
// nil if the input is not YAML, empty, of another kind, several documents, or far too large. Otherwise it is returned even if invalid,
// but must not be used unless Problems.Errors is empty. The file name is only used in messages.
//
// The result is deterministic.
func Parse(data []byte, file string) (*Topology, Problems) {
	t, problems := decodeAndValidate(data, file)
	return t, hintAtInvisible(problems, data)
}

func decodeAndValidate(data []byte, file string) (*Topology, Problems) {
	f := newFindings()
	node := document(data, file, f)
	if node == nil || tooManyClusters(node, f) {
		return nil, f.sorted()
	}
	t := &Topology{}
	d := &decoder{findings: f}
	d.decode(node, reflect.ValueOf(t).Elem(), "")
	if d.refused || f.broken[""] {
		return nil, f.sorted()
	}
	t.applyDefaults(f.written)
	nameContainerInHints(f, t)
	checker{findings: f, t: t}.all()
	return t, f.sorted()
}
