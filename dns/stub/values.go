package stub

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

const corefileValue = "corefile"

// planValues edits the Corefile in the add-on's configuration values and preserves everything else.
func (in Input) planValues() (Edit, error) {
	text, existed := in.Main.Data[ValuesKey]
	edit := Edit{Object: in.Main.Object, Key: ValuesKey, Before: text, After: text, Existed: existed, Exists: existed}
	corefile, given, err := corefileOf(text)
	if err != nil {
		return edit, fmt.Errorf("%s: %w", in.Main.Object, err)
	}
	if !given {
		live, known := in.Main.Data[CorefileKey]
		if !known {
			return edit, fmt.Errorf("there is no \"%s\" key in %s. Pass the cluster's current Corefile with `quorate dns stub "+
				"--corefile FILE`", corefileValue, in.Main.Object)
		}
		corefile = live
	}
	where := in.Main.Object + " " + corefileValue
	_, host, err := in.host(where, corefile)
	if err != nil {
		return edit, err
	}
	after, err := in.planText(&edit, where, corefile, host)
	if in.Remove && given && after != corefile {
		edit.Notes = append(edit.Notes, fmt.Sprintf("the add-on's configuration values still contain the key \"%s\", which overrides "+
			"the add-on's default Corefile. If you added that key only for quorate's stub entry, remove the key", corefileValue))
	}
	if err != nil || after == corefile && (given || in.Remove || !existed) || edit.Refusal != nil {
		return edit, err
	}
	edit.Exists = true
	edit.After, err = withCorefile(text, after)
	return edit, err
}

func corefileOf(text string) (corefile string, given bool, err error) {
	values, err := valuesOf(text)
	if err != nil {
		return "", false, err
	}
	value, given := values[corefileValue]
	corefile, isText := value.(string)
	if given && !isText {
		return "", false, fmt.Errorf("the key \"%s\" must be a string", corefileValue)
	}
	return corefile, given, nil
}

func valuesOf(text string) (map[string]any, error) {
	var values map[string]any
	err := yaml.Unmarshal([]byte(text), &values) // JSON is YAML
	if err == nil {
		return values, nil
	}
	var document yaml.Node
	if yaml.Unmarshal([]byte(text), &document) == nil && len(document.Content) == 1 && document.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New("the configuration values must be a JSON object or a YAML mapping, such as {\"replicaCount\": 2}")
	}
	if invalid, ok := errors.AsType[*yaml.TypeError](err); ok { // such as a duplicate key
		err = errors.New(strings.Join(invalid.Errors, "; "))
	}
	return nil, fmt.Errorf("the configuration values are not valid JSON or YAML: %w", explainYAML(err, text))
}

// withCorefile edits JSON or YAML values in place, then parses the result to verify that nothing else changed.
func withCorefile(text, corefile string) (string, error) {
	before, err := valuesOf(text)
	if err != nil {
		return "", err
	}
	var out string
	switch trimmed := strings.TrimSpace(text); {
	case trimmed == "":
		out = "{" + quoted(corefileValue) + ": " + quoted(corefile) + "}\n"
	case strings.HasPrefix(trimmed, "{"):
		o, err := parseObject(text)
		if err != nil {
			return "", err
		}
		out = o.set(corefileValue, quoted(corefile))
	default:
		if out, err = withLines(text, corefile); err != nil {
			return "", err
		}
	}
	after, err := valuesOf(out)
	if err != nil {
		return "", fmt.Errorf("internal error: the generated configuration cannot be parsed: %w. Report this bug in quorate", err)
	}
	got := after[corefileValue]
	delete(before, corefileValue)
	delete(after, corefileValue)
	if got != corefile || len(before)+len(after) > 0 && !reflect.DeepEqual(before, after) ||
		!slices.Equal(commentsOf(text), commentsOf(out)) {
		return "", errors.New("cannot set the key \"corefile\" without changing other parts of the add-on values. Convert the values " +
			"file to JSON")
	}
	return out, nil
}

// withLines replaces or appends the top-level corefile key. A literal block keeps its header and indentation.
func withLines(text, corefile string) (string, error) {
	documents, err := documentsOf(text)
	if err != nil {
		return "", err // unreachable: the text was already parsed
	}
	var key, value *yaml.Node
	for _, n := range documents {
		key, value = member(n.Content[0], corefileValue)
	}
	if value == nil {
		if !strings.HasSuffix(text, "\n") {
			text += "\n"
		}
		return text + scalarBlock(corefile), nil
	}
	if value.Style == yaml.LiteralStyle {
		if out, ok := setScalar(text, value, corefile); ok {
			return out, nil
		}
	}
	lines := strings.SplitAfter(text, "\n")
	end := key.Line
	for i := end; i < len(lines) && (strings.TrimSpace(lines[i]) == "" || lines[i][0] == ' '); i++ {
		if strings.TrimSpace(lines[i]) != "" {
			end = i + 1
		}
	}
	return strings.Join(lines[:key.Line-1], "") + scalarBlock(corefile) + strings.Join(lines[end:], ""), nil
}

// commentsOf sorts the words, because an edit can attach a comment to another node.
func commentsOf(text string) []string {
	var out []string
	documents, _ := documentsOf(text) // invalid YAML is rejected elsewhere
	for _, n := range nodesOf(documents) {
		out = append(out, strings.Fields(n.HeadComment+" "+n.LineComment+" "+n.FootComment)...)
	}
	slices.Sort(out)
	return out
}

// scalarBlock formats the key with a literal block scalar (YAML 1.2.2 §8.1.2), or a quoted string if a block cannot represent the text.
func scalarBlock(corefile string) string {
	plain := func(r rune) bool { return r == '\n' || r == '\t' || unicode.IsPrint(r) }
	if corefile == "" || strings.ContainsFunc(corefile, func(r rune) bool { return !plain(r) }) || strings.TrimSpace(corefile) == "" {
		encoded, err := json.Marshal(corefile)
		if err != nil {
			return ""
		}
		return corefileValue + ": " + string(encoded) + "\n"
	}
	var out strings.Builder
	trimmed := strings.TrimRight(corefile, "\n")
	chomp := map[int]string{0: "-", 1: ""}
	keep, few := chomp[len(corefile)-len(trimmed)]
	if !few {
		keep = "+"
	}
	out.WriteString(corefileValue + ": |2" + keep + "\n")
	for line := range strings.SplitSeq(trimmed, "\n") {
		if line != "" {
			line = "  " + line
		}
		out.WriteString(line + "\n")
	}
	out.WriteString(strings.Repeat("\n", max(0, len(corefile)-len(trimmed)-1)))
	return out.String()
}
