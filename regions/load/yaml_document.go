package load

import (
	"bytes"
	"cmp"
	"errors"
	"io"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

// readSingleDocument parses the file's only YAML document, without expanding aliases. If there is nothing to decode, it reports the
// problem and returns nil.
func readSingleDocument(data []byte, file string, f *problemCollector) *yaml.Node {
	if len(data) > regions.MaxFileSize {
		f.errorAt(sourcePosition{line: 1}, "", codeFileTooLarge, "check that this is the topology file",
			"%s is %d bytes; the limit is %d", displayFileName(file), len(data), regions.MaxFileSize)
		return nil
	}
	data = texts.Decode(data)
	if e, exceeded := errors.AsType[yamlnode.LimitError](yamlnode.Check(data)); exceeded {
		f.errorAt(sourcePosition{line: e.Line}, "", codeTooManyAliases, yamlnode.Hint, yamlnode.Message)
		return nil
	}
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	var doc yaml.Node
	switch err := decoder.Decode(&doc); {
	case errors.Is(err, io.EOF), err == nil && yamlnode.IsNull(yamlnode.Root(&doc)):
		f.errorAt(sourcePosition{line: 1}, "", codeEmptyFile, "start the file with apiVersion: "+regions.APIVersion+" and kind: "+
			regions.Kind,
			"%s does not contain a topology", displayFileName(file))
		return nil
	case err != nil:
		f.reportSyntaxError(err, data, file)
		return nil
	}
	var next yaml.Node
	switch err := decoder.Decode(&next); {
	case isOtherKind(yamlnode.Root(&doc)) && (err != nil || isOtherKind(yamlnode.Root(&next))):
		f.reportOtherKind(yamlnode.Root(&doc), file)
		return nil
	case err == nil:
		f.errorAt(sourcePosition{line: max(1, next.Line)}, "", codeSeveralDocuments,
			"a file can contain only one topology; remove the --- and everything after it", "%s contains a second YAML document",
			displayFileName(file))
		return nil
	case !errors.Is(err, io.EOF):
		f.reportSyntaxError(err, data, file)
		return nil
	}
	return yamlnode.Root(&doc)
}

func displayFileName(file string) string {
	return cmp.Or(file, "the topology")
}
