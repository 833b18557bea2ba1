package load

import (
	"cmp"
	"reflect"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// ProfileJSONSchema generates the JSON Schema (draft 2020-12) of a profile.yaml. describe is as in JSONSchema. The schema has the keys
// and their types; only ParseWithProfile checks the values.
func ProfileJSONSchema(describe func(typeName, fieldName string) string) ([]byte, error) {
	root := profileSchemaFor(reflect.TypeFor[profiles.Document](), describe)
	root.Schema, root.ID = "https://json-schema.org/draft/2020-12/schema", "https://quorate.dev/schema/v1alpha1/profile.schema.json"
	root.Title, root.Description = "quorate profile", "The commands with which quorate operates one database."
	root.Required = []string{"apiVersion", "kind", "name", "model"}
	delete(root.Properties, "compatibleDigests")
	root.Properties["apiVersion"] = &schemaNode{Type: "string", Const: profiles.APIVersion, Default: profiles.APIVersion}
	root.Properties["kind"] = &schemaNode{Type: "string", Const: profiles.Kind, Default: profiles.Kind}
	root.Properties["model"].Enum = profiles.Models()
	return encodeSchema(root)
}

func profileSchemaFor(t reflect.Type, describe func(typeName, fieldName string) string) *schemaNode {
	switch t.Kind() {
	case reflect.Pointer:
		return profileSchemaFor(t.Elem(), describe)
	case reflect.Struct:
		return profileSchemaForStruct(t, describe)
	case reflect.Slice:
		return &schemaNode{Type: "array", Items: profileSchemaFor(t.Elem(), describe)}
	case reflect.Map:
		return &schemaNode{Type: "object", AdditionalProps: profileSchemaFor(t.Elem(), describe)}
	case reflect.String:
		return &schemaNode{Type: []string{"string", "number", "boolean"}} // quotes are optional
	case reflect.Bool:
		return &schemaNode{Type: "boolean"}
	case reflect.Float64:
		return &schemaNode{Type: "number"}
	default:
		return &schemaNode{Type: "integer"}
	}
}

var goNamePattern = regexp.MustCompile(`\b[A-Z]\w+\b`)

func profileSchemaForStruct(t reflect.Type, describe func(typeName, fieldName string) string) *schemaNode {
	s := &schemaNode{Type: "object", Properties: map[string]*schemaNode{}, AdditionalProps: false}
	fields, keys := profileFields(t), map[string]string{}
	for key, field := range fields {
		keys[field.Name] = key
	}
	for key, field := range fields {
		property := profileSchemaFor(field.Type, describe)
		owner, _, _ := strings.Cut(field.owner.Name(), "[") // without type arguments
		// The comments refer to fields by their Go names, many of which differ from the keys.
		property.Description = goNamePattern.ReplaceAllStringFunc(describe(owner, field.Name), func(word string) string {
			return cmp.Or(keys[word], word)
		})
		s.Properties[key] = property
	}
	if s.Properties["argv"] != nil && s.Properties["timeout"] != nil {
		durationRule(profiles.DefaultTimeout)(s.Properties["timeout"])
	}
	return s
}
