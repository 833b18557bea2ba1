package build

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	"sigs.k8s.io/kustomize/api/resmap"
)

// kustomize errors may quote objects, patches or literals in many formats, and end up in logs and comments. If the files may contain a
// Secret, only allowlisted phrases are shown.

// redactedError is an error message that contains no file contents.
type redactedError string

// Error returns the message.
func (p redactedError) Error() string { return string(p) }

var (
	// secretIndicatorPattern matches any file that may contain Secret data, but not mere references such as secretName. It allows for a
	// misspelt kind, and treats escaped or differently encoded text as suspect.
	secretIndicatorPattern = regexp.MustCompile(`\bSecret\b|(?i:kind\W{1,9}sec|secretgenerator|stringdata|/data/|!!binary)|\\[xuU]|\x00`)
	// safeErrorTextPattern matches the phrases of kustomize (api and kyaml 0.21) and offlineLoader that may be shown, including the names
	// of files, objects and fields.
	safeErrorTextPattern = regexp.MustCompile(strings.NewReplacer("PATH", `[\w.@+~/-]+`, "OBJECT",
		`[\w.\[\]-]+/[\w.\[\]-]+`).Replace(strings.Join([]string{
		`(?:accumulating (?:resources|components)|merging resources)(?: from 'PATH')?|recursed (?:accumulation of|merging from) path 'PATH'`,
		`must build at directory|must resolve to a file|file is not directory|is not in or below 'PATH'|cycle detected|doesn't exist`,
		"is not a local file, and remote resources are not fetched",
		`(?:MalformedYAMLError: )?yaml: (?:unmarshal errors:\s+)?(?:line \d+: )?`,
		`did not find expected (?:'.+?' or '.+?'|node content|key|'-' indicator|alphabetic or numeric character|comment or line break|whitespace or line break)`,
		`could not find expected ':'|mapping values are not allowed in this context|block sequence entries are not allowed in this context`,
		`found (?:character that cannot start any token|a tab character that violates indentation|unexpected end of stream|unexpected document indicator|unknown escape character)`,
		`control characters are not allowed|invalid (?:leading|trailing) UTF-8 octet|unknown anchor|mapping key|already defined at line \d+| in File: PATH`,
		`missing (?:kind|metadata\.name)(?: in object)?|missing Resource metadata|empty item`,
		`may not add resource with an already registered id: OBJECT|(?:no|multiple) matches for Id OBJECT|no resource matches strategic merge patch "OBJECT"`,
		`Kind:"\w+"|Name:"[\w.-]+"|does not exist; cannot merge or replace|can not use behavior`,
		`trouble configuring builtin \w+|plugin OBJECT fails configuration|(?:unable to parse|illegally qualifies as both an) SM (?:or|and) JSON patch(?: from \[path: "PATH"\])?`,
		`must specify (?:one of patch and path|a target for JSON patch)|patch and path can't be set at the same time|Multiple Strategic-Merge Patches in one .patches. entry`,
		`considering field 'PATH' of object OBJECT|wrong node kind: expected \w+ but got \w+|no merge key found`,
		`(?:add|remove|replace|move|copy|test) operation does not apply|doc is missing (?:path|key): /PATH|testing value /PATH failed`,
		`secretGenerator|configMapGenerator|loading KV pairs|invalid literal source|expected key=value|illegally repeats the key|invalid Kustomization`,
		`json: unknown field "\w+"|json: cannot unmarshal \w+ into Go struct field [\w.]+ of type [\w.\[\]]+`,
		`unable to find field|in replacement target|options\.index \d+ is out of bounds|nothing selected|is missing for replacement source`,
		`kustomize stopped with an internal error|invalid schema file|external plugins disabled`,
	}, "|")))
)

// redactError returns err unchanged unless the files may contain a Secret.
func (w *batchBuilder) redactError(err error) error {
	suspects := findSecretSuspects(w.files)
	if _, redacted := errors.AsType[redactedError](err); redacted || len(suspects) == 0 {
		return err
	}
	message := err.Error()
	location := w.locateQuotedInput(message)
	if location == "" {
		const maxListed = 3
		location = strings.Join(suspects[:min(maxListed, len(suspects))], ", ")
		if len(suspects) > maxListed {
			location += " …"
		}
	}
	return redactedError(fmt.Sprintf("%s. Check %s (the full kustomize error is redacted because it may contain Secret data)",
		extractSafeErrorText(message), location))
}

// findSecretSuspects returns the files that may contain Secret data. Scripts and a ConfigMap's files do not. In a
// manifest that quorate rendered, only a Secret that a user has added counts.
func findSecretSuspects(files map[string][]byte) []string {
	configMapFiles := map[string]bool{}
	for name, data := range files {
		if isKustomizationFile(name) {
			for _, file := range listConfigMapFiles(data) {
				configMapFiles[path.Join(path.Dir(name), file)] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool {
		data := files[name]
		switch isRendered := bytes.HasPrefix(data, []byte(renderedFilePrefix)); {
		case (configMapFiles[name] || isScript(name)) && !secretManifestPattern.Match(data):
			return true
		case isRendered && isKustomizationFile(name): // it has the topology's inline patches
			return !secretIndicatorPattern.Match(unindentedCommentPattern.ReplaceAll(data, nil))
		case isRendered:
			return !secretManifestPattern.Match(data)
		}
		return !secretIndicatorPattern.Match(data)
	})
}

const renderedFilePrefix = "# Generated by quorate "

var (
	secretManifestPattern    = regexp.MustCompile(`(?im)^[\s{-]*"?(kind\W{1,9}sec|stringdata)|[{,]\s*"?(kind"?:\W{1,9}sec|stringdata)`)
	unindentedCommentPattern = regexp.MustCompile(`(?m)^#.*`)
)

func isScript(name string) bool { return path.Ext(name) == ".py" || path.Ext(name) == ".sh" }

func listConfigMapFiles(kustomization []byte) (files []string) {
	var k struct {
		Generators []struct{ Files []string } `yaml:"configMapGenerator"`
	}
	_ = yaml.Unmarshal(kustomization, &k) // an invalid file exempts nothing
	for _, generator := range k.Generators {
		for _, source := range generator.Files {
			files = append(files, source[strings.Index(source, "=")+1:]) // [KEY=]PATH
		}
	}
	return files
}

func extractSafeErrorText(message string) string {
	var out []string
	for _, words := range safeErrorTextPattern.FindAllString(message, -1) {
		if words = strings.Trim(words, ": \n"); !slices.Contains(out, words) {
			out = append(out, words)
		}
	}
	if len(out) == 0 {
		return "kustomize reported an error"
	}
	return strings.Join(out, ": ")
}

// locateQuotedInput returns the file and line of the patch or literal that a message quotes, or "".
func (w *batchBuilder) locateQuotedInput(message string) string {
	for _, name := range slices.Sorted(maps.Keys(w.files)) {
		if !isKustomizationFile(name) {
			continue
		}
		docs, err := parseYAMLDocuments(w.files[name])
		if err != nil {
			continue
		}
		for _, doc := range docs {
			if line := findQuotedLine(doc, message); line > 0 {
				return name + ":" + strconv.Itoa(line)
			}
		}
	}
	return ""
}

// findQuotedLine returns the line of the scalar that a message quotes, or 0. Messages about a component are quoted twice.
func findQuotedLine(n *yaml.Node, message string) int {
	patch := "[patch: " + strconv.Quote(strings.TrimSpace(n.Value)) + "]"
	doubleQuoted := strings.Trim(strconv.Quote(patch), `"`)
	if n.Kind == yaml.ScalarNode && slices.ContainsFunc([]string{patch, doubleQuoted, "invalid literal source " + n.Value + ", expected"},
		func(quoted string) bool {
			return strings.Contains(message, quoted)
		}) {
		return n.Line
	}
	for _, childNode := range n.Content {
		if line := findQuotedLine(childNode, message); line > 0 {
			return line
		}
	}
	return 0
}

// marshalResources encodes the objects as YAML, with redacted errors.
func marshalResources(objects resmap.ResMap) ([]byte, error) {
	out, err := objects.AsYaml()
	if err == nil {
		return out, nil
	}
	for _, object := range objects.Resources() {
		if _, err := object.AsYAML(); err != nil {
			fields, _ := object.Map() // nil if a key is duplicated
			reason := extractSafeErrorText(err.Error())
			if at := findControlCharacterPath(fields); at != nil {
				reason = strings.Join(at, ".") + " contains a control character, possibly from a wrong file encoding: retype the value"
			}
			return nil, redactedError(fmt.Sprintf("cannot write %s %s as YAML: %s", object.GetKind(), object.GetName(), reason))
		}
	}
	return nil, redactedError("cannot write the result as YAML: " + extractSafeErrorText(err.Error()))
}

// findControlCharacterPath returns the path of a string with a character that JSON allows but YAML does not, or nil.
func findControlCharacterPath(value any) []string {
	unwritable := func(r rune) bool { return r >= 0x7f && r < 0xa0 && r != 0x85 || r == 0xfffe || r == 0xffff }
	switch v := value.(type) {
	case string:
		if strings.ContainsFunc(v, unwritable) {
			return []string{}
		}
	case []any:
		for i, one := range v {
			if at := findControlCharacterPath(one); at != nil {
				return append([]string{strconv.Itoa(i)}, at...)
			}
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if at := findControlCharacterPath(v[key]); at != nil {
				return append([]string{key}, at...)
			}
		}
	}
	return nil
}
