package rfc2136

import (
	"fmt"
	"regexp"

	"go.yaml.in/yaml/v3"
)

// parseKnot reads the key and include sections of a knot.conf file (Knot DNS, "Configuration Reference") and skips the rest.
func (r *keyFileReader) parseKnot(file, text string) error {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		// The parser's error could quote part of a secret.
		line := "1"
		if m := regexp.MustCompile(`line (\d+)`).FindStringSubmatch(err.Error()); m != nil {
			line = m[1]
		}
		return fmt.Errorf("%s:%s: the file is neither valid Knot DNS YAML nor in another supported key file format", file, line)
	}
	if len(doc.Content) != 1 || doc.Content[0].Kind != yaml.MappingNode {
		return fmt.Errorf("%s:1: not a valid Knot DNS key file: expected a top-level \"key:\" section", file)
	}
	sections := doc.Content[0].Content
	for i := 0; i+1 < len(sections); i += 2 {
		name, body := sections[i], sections[i+1]
		var err error
		switch name.Value {
		case "key":
			err = r.parseKnotKeySection(file, body)
		case "include":
			err = r.readInclude(file, name.Line, body.Value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// parseKnotKeySection also accepts a single item without a dash.
func (r *keyFileReader) parseKnotKeySection(file string, body *yaml.Node) error {
	items := []*yaml.Node{body}
	if body.Kind == yaml.SequenceNode {
		items = body.Content
	}
	for _, item := range items {
		if item.Kind != yaml.MappingNode {
			return fmt.Errorf("%s:%d: each item in the key section must have id, algorithm and secret", file, item.Line)
		}
		values := map[string]string{}
		for i := 0; i+1 < len(item.Content); i += 2 {
			if item.Content[i+1].Kind == yaml.ScalarNode {
				values[item.Content[i].Value] = item.Content[i+1].Value
			}
		}
		if err := r.addKey(file, item.Line, values["id"], values["algorithm"], values["secret"]); err != nil {
			return err
		}
	}
	return nil
}
