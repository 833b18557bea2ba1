package regions

import (
	"fmt"
	"reflect"
)

// ReplicaLines returns the line number of each cluster's replicas or pools field, or else of the cluster itself, for messages that
// suggest an edit. The text must be accepted by Parse.
func ReplicaLines(data []byte, file string) map[string]int {
	f := newFindings()
	node := document(data, file, f)
	if node == nil {
		return nil
	}
	t := &Topology{}
	(&decoder{findings: f}).decode(node, reflect.ValueOf(t).Elem(), "")
	out := map[string]int{}
	for i, region := range t.Spec.Regions {
		for j, c := range region.Clusters {
			at := fmt.Sprintf("spec.regions[%d].clusters[%d]", i, j)
			if path := at + ".pools"; f.written(path) {
				out[c.Name] = f.placeOf(path).line
				continue
			}
			out[c.Name] = f.placeOf(at + ".replicas").line
		}
	}
	return out
}

// LineOf returns the line number of a path such as spec.base, or else of its closest ancestor, or 1.
func LineOf(data []byte, file, path string) int {
	f := newFindings()
	if node := document(data, file, f); node != nil {
		(&decoder{findings: f}).decode(node, reflect.ValueOf(&Topology{}).Elem(), "")
	}
	return f.placeOf(path).line
}
