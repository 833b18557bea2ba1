package regions

import "reflect"

// Parse reads a topology: it decodes strictly, fills in defaults and validates, and returns all problems at once in the order
// of the file. The topology is nil if there was nothing to decode (no YAML, an empty file, a file of another kind, several
// documents), or far too much. Otherwise it is returned even if it is invalid, but must not be used unless Problems.Errors is
// empty. The file's name only appears in messages.
//
// The same bytes always give the same result.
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
