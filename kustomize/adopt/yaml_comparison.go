package adopt

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"regexp"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlalias"
)

// yamlCommentPattern matches a run of comment lines, or a comment at the end of a line.
var yamlCommentPattern = regexp.MustCompile(`(?m)^(?: *#.*\n)+| # .*`)

// EqualExceptCommentText reports whether two YAML files differ at most in the wording of their comments, which changes between versions.
// A comment in a new position is a difference. So is a changed comment inside a value, such as a script in a ConfigMap.
func EqualExceptCommentText(a, b []byte) bool {
	if !bytes.Equal(yamlCommentPattern.ReplaceAll(a, []byte("#\n")), yamlCommentPattern.ReplaceAll(b, []byte("#\n"))) {
		return false
	}
	dataA, errA := decodeYAMLDocuments(a)
	dataB, errB := decodeYAMLDocuments(b)
	return errA == nil && errB == nil && reflect.DeepEqual(dataA, dataB)
}

func decodeYAMLDocuments(file []byte) ([]any, error) {
	if err := yamlalias.Check(file); err != nil {
		return nil, err
	}
	var documents []any
	for decoder := yaml.NewDecoder(bytes.NewReader(file)); ; {
		var document any
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
}
