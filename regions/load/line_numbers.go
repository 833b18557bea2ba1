package load

import (
	"fmt"
	"reflect"

	"quorate.dev/quorate/regions"
)

// ReplicaCountLines returns the line number of each cluster's replicas or pools field, or else of the cluster itself, for messages that
// suggest an edit. The text must be accepted by Parse.
func ReplicaCountLines(data []byte, file string) map[string]int {
	f := newProblemCollector()
	node := readSingleDocument(data, file, f)
	if node == nil {
		return nil
	}
	t := &regions.Topology{}
	(&strictDecoder{problemCollector: f}).decodeNode(node, reflect.ValueOf(t).Elem(), "")
	out := map[string]int{}
	for i, region := range t.Spec.Regions {
		for j, c := range region.Clusters {
			at := fmt.Sprintf("spec.regions[%d].clusters[%d]", i, j)
			if path := at + ".pools"; f.isSet(path) {
				out[c.Name] = f.positionOf(path).line
				continue
			}
			out[c.Name] = f.positionOf(at + ".replicas").line
		}
	}
	return out
}

// LineOfPath returns the line number of a path such as spec.base, or else of its closest ancestor, or 1.
func LineOfPath(data []byte, file, path string) int {
	f := newProblemCollector()
	if node := readSingleDocument(data, file, f); node != nil {
		(&strictDecoder{problemCollector: f}).decodeNode(node, reflect.ValueOf(&regions.Topology{}).Elem(), "")
	}
	return f.positionOf(path).line
}
