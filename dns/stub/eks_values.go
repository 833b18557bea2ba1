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

	"quorate.dev/quorate/internal/yamlnode"
)

const eksCorefileKey = "corefile"

// planEKSValues edits the Corefile in the add-on's configuration values and preserves everything else.
func (in Input) planEKSValues() (Edit, error) {
	text, existed := in.Main.Data[ValuesKey]
	edit := Edit{Object: in.Main.Object, Key: ValuesKey, Before: text, After: text, Existed: existed, Exists: existed}
	corefile, given, err := corefileFromValues(text)
	if err != nil {
		return edit, fmt.Errorf("%s: %w", in.Main.Object, err)
	}
	if !given {
		live, known := in.Main.Data[CorefileKey]
		if !known {
			return edit, fmt.Errorf("there is no \"%s\" key in %s. Pass the cluster's current Corefile with `quorate dns stub "+
				"--corefile FILE`", eksCorefileKey, in.Main.Object)
		}
		corefile = live
	}
	where := in.Main.Object + " " + eksCorefileKey
	_, settings, err := in.parseMainCorefile(where, corefile)
	if err != nil {
		return edit, err
	}
	after, err := in.planCorefileText(&edit, where, corefile, settings)
	if in.Remove && given && after != corefile {
		edit.Notes = append(edit.Notes, fmt.Sprintf("the add-on's configuration values still contain the key \"%s\", which overrides "+
			"the add-on's default Corefile. If you added that key only for quorate's stub entry, remove the key", eksCorefileKey))
	}
	if err != nil || after == corefile && (given || in.Remove || !existed) || edit.Refusal != nil {
		return edit, err
	}
	edit.Exists = true
	edit.After, err = setCorefileInValues(text, after)
	return edit, err
}

func corefileFromValues(text string) (corefile string, given bool, err error) {
	values, err := parseEKSValues(text)
	if err != nil {
		return "", false, err
	}
	value, given := values[eksCorefileKey]
	corefile, isText := value.(string)
	if given && !isText {
		return "", false, fmt.Errorf("the key \"%s\" must be a string", eksCorefileKey)
	}
	return corefile, given, nil
}

func parseEKSValues(text string) (map[string]any, error) {
	if err := yamlnode.Check([]byte(text)); err != nil {
		return nil, fmt.Errorf("cannot read the configuration values: %w", err)
	}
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
	return nil, fmt.Errorf("the configuration values are not valid JSON or YAML: %w", explainYAMLError(err, text))
}

// setCorefileInValues edits JSON or YAML values in place, then parses the result to verify that nothing else changed.
func setCorefileInValues(text, corefile string) (string, error) {
	before, err := parseEKSValues(text)
	if err != nil {
		return "", err
	}
	var out string
	switch trimmed := strings.TrimSpace(text); {
	case trimmed == "":
		out = "{" + quoteJSON(eksCorefileKey) + ": " + quoteJSON(corefile) + "}\n"
	case strings.HasPrefix(trimmed, "{"):
		o, err := parseJSONObject(text)
		if err != nil {
			return "", err
		}
		out = o.setMember(eksCorefileKey, quoteJSON(corefile))
	default:
		if out, err = setCorefileInYAML(text, corefile); err != nil {
			return "", err
		}
	}
	after, err := parseEKSValues(out)
	if err != nil {
		return "", fmt.Errorf("internal error: the generated configuration cannot be parsed: %w. Report this bug in quorate", err)
	}
	got := after[eksCorefileKey]
	delete(before, eksCorefileKey)
	delete(after, eksCorefileKey)
	if got != corefile || len(before)+len(after) > 0 && !reflect.DeepEqual(before, after) ||
		!slices.Equal(yamlCommentWords(text), yamlCommentWords(out)) {
		return "", errors.New("cannot set the key \"corefile\" without changing other parts of the add-on values. Convert the values " +
			"file to JSON")
	}
	return out, nil
}

// setCorefileInYAML replaces or appends the top-level corefile key. A literal block keeps its header and indentation.
func setCorefileInYAML(text, corefile string) (string, error) {
	documents, err := parseYAMLDocuments(text)
	if err != nil {
		return "", err // unreachable: the text was already parsed
	}
	var key, value *yaml.Node
	for _, n := range documents {
		key, value = yamlnode.Entry(n.Content[0], eksCorefileKey)
	}
	if value == nil {
		if !strings.HasSuffix(text, "\n") {
			text += "\n"
		}
		return text + formatCorefileYAML(corefile), nil
	}
	if value.Style == yaml.LiteralStyle {
		if out, ok := replaceScalar(text, value, corefile); ok {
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
	return strings.Join(lines[:key.Line-1], "") + formatCorefileYAML(corefile) + strings.Join(lines[end:], ""), nil
}

// yamlCommentWords sorts the words, because an edit can attach a comment to another node.
func yamlCommentWords(text string) []string {
	var out []string
	documents, _ := parseYAMLDocuments(text) // invalid YAML is rejected elsewhere
	for _, n := range nodesWithDescendants(documents) {
		out = append(out, strings.Fields(n.HeadComment+" "+n.LineComment+" "+n.FootComment)...)
	}
	slices.Sort(out)
	return out
}

// formatCorefileYAML formats the key with a literal block scalar (YAML 1.2.2 §8.1.2), or a quoted string if a block cannot represent the
// text.
func formatCorefileYAML(corefile string) string {
	plain := func(r rune) bool { return r == '\n' || r == '\t' || unicode.IsPrint(r) }
	if corefile == "" || strings.ContainsFunc(corefile, func(r rune) bool { return !plain(r) }) || strings.TrimSpace(corefile) == "" {
		encoded, err := json.Marshal(corefile)
		if err != nil {
			return ""
		}
		return eksCorefileKey + ": " + string(encoded) + "\n"
	}
	var out strings.Builder
	trimmed := strings.TrimRight(corefile, "\n")
	chomp := map[int]string{0: "-", 1: ""}
	indicator, known := chomp[len(corefile)-len(trimmed)]
	if !known {
		indicator = "+"
	}
	out.WriteString(eksCorefileKey + ": |2" + indicator + "\n")
	for line := range strings.SplitSeq(trimmed, "\n") {
		if line != "" {
			line = "  " + line
		}
		out.WriteString(line + "\n")
	}
	out.WriteString(strings.Repeat("\n", max(0, len(corefile)-len(trimmed)-1)))
	return out.String()
}
