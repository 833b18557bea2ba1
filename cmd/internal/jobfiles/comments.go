package jobfiles

import (
	"bytes"
	"errors"
	"path"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// withoutComments returns the topology as a run records it, because comments may contain former secrets. It keeps them if re-encoding
// would change a value, or the ID under which the Job records the topology.
func withoutComments(parsed session.TopologyFile) []byte {
	text, err := load.StripComments(parsed.Data)
	if again, _ := load.StripComments([]byte(text)); err == nil && again == text {
		if t, _ := load.Parse([]byte(text), parsed.File); t != nil && isSameSpec(t, parsed) {
			return []byte(text)
		}
	}
	return texts.Decode(parsed.Data)
}

// isSameSpec compares without reading a profile directory.
func isSameSpec(t *regions.Topology, parsed session.TopologyFile) bool {
	original, _ := load.Parse(parsed.Data, parsed.File)
	return reflect.DeepEqual(t, original)
}

// stripComments removes the comments of patches, kustomizations and resources. It skips the files whose bytes matter: a profile, which has
// a digest, and the input of a configMapGenerator.
func stripComments(files map[string][]byte, d *session.Deployment) {
	verbatim := map[string]bool{}
	if source := d.Topology.ProfileSource; source != nil {
		verbatim[string(source.Definition)] = true
	}
	for _, objects := range d.Desired {
		for _, object := range objects {
			data, _ := object["data"].(map[string]any)
			for _, value := range data {
				if text, isText := value.(string); isText {
					verbatim[text] = true
				}
			}
		}
	}
	for name, data := range files {
		isYAML := slices.Contains([]string{".yaml", ".yml"}, path.Ext(name)) || path.Base(name) == "Kustomization"
		if isYAML && !verbatim[string(data)] {
			files[name] = yamlWithoutComments(data)
		}
	}
}

// yamlWithoutComments returns data unchanged if it has no comments, or if re-encoding would change a value.
func yamlWithoutComments(data []byte) []byte {
	documents, values := decodeDocuments(texts.Decode(data))
	var out bytes.Buffer
	encoder, hadComments := yaml.NewEncoder(&out), false
	for _, document := range documents {
		hadComments = yamlnode.DropComments(document) || hadComments
		if encoder.Encode(document) != nil {
			return data
		}
	}
	if !hadComments || encoder.Close() != nil {
		return data
	}
	if _, again := decodeDocuments(out.Bytes()); !reflect.DeepEqual(again, values) {
		return data
	}
	return out.Bytes()
}

// decodeDocuments returns nothing if any document is invalid.
func decodeDocuments(data []byte) (documents []*yaml.Node, values []any) {
	documents, err := yamlnode.Documents(data)
	values = make([]any, len(documents))
	for i, document := range documents {
		err = errors.Join(err, document.Decode(&values[i]))
	}
	if err != nil {
		return nil, nil
	}
	return documents, values
}
