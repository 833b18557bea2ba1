package regions

import (
	"bytes"
	"errors"
	"io"

	"go.yaml.in/yaml/v3"
)

// maxFileSize is the size limit of a topology file, in bytes.
const maxFileSize = 1 << 20

// document parses the file's only YAML document, without expanding aliases. If there is nothing to decode, it reports the problem and
// returns nil.
func document(data []byte, file string, f *findings) *yaml.Node {
	if len(data) > maxFileSize {
		f.errorAt(place{line: 1}, "", codeTooLarge, "check that this is the topology file",
			"%s is %d bytes; the limit is %d", name(file), len(data), maxFileSize)
		return nil
	}
	data = InUTF8(data)
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	var doc yaml.Node
	switch err := decoder.Decode(&doc); {
	case errors.Is(err, io.EOF), err == nil && isNull(root(&doc)):
		f.errorAt(place{line: 1}, "", codeEmptyFile, "start the file with apiVersion: "+APIVersion+" and kind: "+Kind,
			"%s does not contain a topology", name(file))
		return nil
	case err != nil:
		f.syntax(err, data, file)
		return nil
	}
	var next yaml.Node
	switch err := decoder.Decode(&next); {
	case isForeign(root(&doc)) && (err != nil || isForeign(root(&next))):
		f.foreign(root(&doc), file)
		return nil
	case err == nil:
		f.errorAt(place{line: max(1, next.Line)}, "", codeSeveralDocuments,
			"a file can contain only one topology; remove the --- and everything after it", "%s contains a second YAML document",
			name(file))
		return nil
	case !errors.Is(err, io.EOF):
		f.syntax(err, data, file)
		return nil
	}
	return root(&doc)
}

func name(file string) string {
	if file == "" {
		return "the topology"
	}
	return file
}

func root(doc *yaml.Node) *yaml.Node {
	if doc.Kind == yaml.DocumentNode && len(doc.Content) == 1 {
		return doc.Content[0]
	}
	return doc
}

func isNull(n *yaml.Node) bool {
	return n.Kind == 0 || n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
}
