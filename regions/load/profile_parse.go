package load

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

const (
	profileHeaderHint = "a profile starts with apiVersion: " + profiles.APIVersion + " and kind: " + profiles.Kind
	profileKeysHint   = "see `quorate explain reference/profiles`"
)

// parseProfile decodes and validates a user's profile.yaml. The profile is nil if it has errors. The problems are in file order.
func parseProfile(data []byte, file string) (*profiles.Source, regions.Problems) {
	p := profileParser{problemCollector: newProblemCollector(), file: file}
	source := p.parse(data)
	problems := addInvisibleCharacterHints(p.sortedProblems(), data)
	for i := range problems {
		problems[i].File = file
	}
	return source, problems
}

type profileParser struct {
	*problemCollector
	file string
}

func (p profileParser) parse(data []byte) *profiles.Source {
	root := p.readDocument(data)
	if root == nil || !p.validateTypeMeta(root) {
		return nil
	}
	checker := &profileStructureChecker{strictDecoder: strictDecoder{problemCollector: p.problemCollector}}
	if checker.checkNode(root, reflect.TypeFor[profiles.Document](), ""); len(p.items) > 0 {
		return nil // a misspelled key would also be reported as missing
	}
	source, errs := profiles.NewSource(root, checker.booleanKeys)
	for _, err := range errs {
		p.reportInvalidValue(err)
	}
	if source != nil {
		p.reportFaults(source)
	}
	return source
}

func (p profileParser) reportFaults(source *profiles.Source) {
	for _, f := range source.Faults {
		p.warnf(f.Path, f.Code, f.Hint, "%s", f.Message)
		source.FaultLocations = append(source.FaultLocations, fmt.Sprintf("%s:%d", p.file, p.positionOf(f.Path).line))
	}
}

// readDocument returns the root of the file's only YAML document, or nil after reporting a problem.
func (p profileParser) readDocument(data []byte) *yaml.Node {
	start := sourcePosition{line: 1}
	if len(data) > maxProfileSize {
		p.errorAt(start, "", codeFileTooLarge, "move long scripts into a ConfigMap", "the profile is larger than %d bytes", maxProfileSize)
		return nil
	}
	data = texts.Decode(data)
	if err := CheckYAMLSyntax(data); err != nil {
		p.reportSyntaxError(err, data, "the profile")
		return nil
	}
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	var doc, next yaml.Node
	switch {
	case decoder.Decode(&doc) != nil || yamlnode.IsNull(yamlnode.Root(&doc)):
		p.errorAt(start, "", codeEmptyFile, profileHeaderHint, "the file does not contain a profile")
	case !errors.Is(decoder.Decode(&next), io.EOF):
		p.errorAt(sourcePosition{line: max(1, next.Line)}, "", codeSeveralDocuments,
			"a file can contain only one profile; remove the --- and everything after it", "the file contains a second YAML document")
	case yamlnode.Root(&doc).Kind != yaml.MappingNode:
		p.errorAt(start, "", codeWrongType, profileHeaderHint, "a profile must be a mapping, not %s", describeYAMLNode(yamlnode.Root(&doc)))
	default:
		return yamlnode.Root(&doc)
	}
	return nil
}

// validateTypeMeta returns false if the document has another format, whose keys are not worth checking.
func (p profileParser) validateTypeMeta(root *yaml.Node) bool {
	meta, start := readTypeMeta(root), sourcePosition{line: root.Line}
	switch {
	case meta.kind != "" && meta.kind != profiles.Kind:
		p.errorAt(meta.kindAt, "kind", codeUnknownKind, profileHeaderHint, "kind must be %s, not %q", profiles.Kind,
			truncateForMessage(meta.kind))
		return false
	case meta.apiVersion != "" && meta.apiVersion != profiles.APIVersion:
		p.errorAt(sourcePosition{line: yamlnode.At(root, "apiVersion").Line}, "apiVersion", codeUnknownAPIVersion,
			"set apiVersion: "+profiles.APIVersion, "apiVersion %q is not supported by this version of quorate",
			truncateForMessage(meta.apiVersion))
		return false
	}
	if meta.apiVersion == "" {
		p.errorAt(start, "apiVersion", codeMissingAPIVersion, "set apiVersion: "+profiles.APIVersion, "apiVersion is missing")
	}
	if meta.kind == "" {
		p.errorAt(start, "kind", codeMissingKind, "set kind: "+profiles.Kind, "kind is missing")
	}
	return true
}

// keyPathPattern matches the key's path at the start of a validation error.
var keyPathPattern = regexp.MustCompile(`^\w+(\.[\w-]+|\[\d+\]|\["(\\.|[^"\\])*"\])*`)

// reportInvalidValue reports a validation error at the key that it names, or else at the closest enclosing key.
func (p profileParser) reportInvalidValue(err error) {
	message := err.Error()
	path := keyPathPattern.FindString(message)
	top := path[:strings.IndexAny(path+".", ".[")]
	if _, isKey := profileFields(reflect.TypeFor[profiles.Document]())[top]; !isKey {
		path = ""
	}
	if rest, found := strings.CutPrefix(message, path+": "); found {
		message = rest
	}
	p.errorf(path, codeInvalidProfileValue, profileKeysHint, "%s", texts.Truncate(message, texts.MaxValueLength))
}
