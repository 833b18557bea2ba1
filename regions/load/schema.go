package load

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// schemaID only identifies the schema; the URL is never fetched.
const schemaID = "https://quorate.dev/schema/v1alpha1/topology.schema.json"

// schemaNode is the subset of JSON Schema 2020-12 that a topology needs.
type schemaNode struct {
	Schema          string                 `json:"$schema,omitempty"`
	ID              string                 `json:"$id,omitempty"`
	Title           string                 `json:"title,omitempty"`
	Description     string                 `json:"description,omitempty"`
	Type            any                    `json:"type,omitempty"` // one type, or a list of them
	Const           string                 `json:"const,omitempty"`
	Enum            []string               `json:"enum,omitempty"`
	Default         any                    `json:"default,omitempty"`
	Examples        []string               `json:"examples,omitempty"`
	Pattern         string                 `json:"pattern,omitempty"`
	MinLength       int                    `json:"minLength,omitempty"`
	MaxLength       int                    `json:"maxLength,omitempty"`
	Minimum         *int                   `json:"minimum,omitempty"`
	Maximum         *int                   `json:"maximum,omitempty"`
	MinItems        int                    `json:"minItems,omitempty"`
	UniqueItems     bool                   `json:"uniqueItems,omitempty"`
	MinProperties   int                    `json:"minProperties,omitempty"`
	MaxProperties   int                    `json:"maxProperties,omitempty"`
	Properties      map[string]*schemaNode `json:"properties,omitempty"`
	Required        []string               `json:"required,omitempty"`
	Items           *schemaNode            `json:"items,omitempty"`
	PropertyNames   *schemaNode            `json:"propertyNames,omitempty"`
	AdditionalProps any                    `json:"additionalProperties,omitempty"`
	OneOf           []*schemaNode          `json:"oneOf,omitempty"`
	AnyOf           []*schemaNode          `json:"anyOf,omitempty"`
	AllOf           []*schemaNode          `json:"allOf,omitempty"`
	Not             *schemaNode            `json:"not,omitempty"`
	If              *schemaNode            `json:"if,omitempty"`
	Then            *schemaNode            `json:"then,omitempty"`
}

// JSONSchema generates the topology's JSON Schema (draft 2020-12) from this package's types. describe returns the documentation of a field,
// or of the type if fieldName is empty. The schema accepts every file that Parse does, except explicit nulls. It checks less than Parse,
// because it does not compare values with each other.
func JSONSchema(describe func(typeName, fieldName string) string) ([]byte, error) {
	b := schemaBuilder{describe: describe, rules: schemaRules()}
	root := b.schemaForType(reflect.TypeFor[regions.Topology](), "")
	if len(b.rules) > 0 {
		return nil, fmt.Errorf("the schema has rules for paths that are not topology fields: %v", slices.Sorted(maps.Keys(b.rules)))
	}
	root.Schema, root.ID, root.Title = "https://json-schema.org/draft/2020-12/schema", schemaID, "quorate topology"
	return encodeSchema(root)
}

func encodeSchema(root *schemaNode) ([]byte, error) {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(root); err != nil {
		return nil, fmt.Errorf("cannot encode the schema: %w", err)
	}
	return out.Bytes(), nil
}

type schemaBuilder struct {
	describe func(typeName, fieldName string) string
	rules    map[string]func(*schemaNode) // by path; a rule is removed once it is used
}

// schemaForType returns the schema of a type at a path. In the path, [] stands for every item and * for every key.
func (b *schemaBuilder) schemaForType(t reflect.Type, path string) *schemaNode {
	s := &schemaNode{}
	switch t.Kind() {
	case reflect.Pointer:
		return b.schemaForType(t.Elem(), path)
	case reflect.Struct:
		s = b.schemaForStruct(t, path)
	case reflect.Slice:
		s.Type, s.Items = "array", b.schemaForType(t.Elem(), path+"[]")
	case reflect.Map:
		s.Type, s.AdditionalProps = "object", b.schemaForType(t.Elem(), path+".*")
	case reflect.Int:
		s.Type = "integer"
	case reflect.Bool:
		s.Type = "boolean"
	case reflect.String:
		s.Type = "string"
		if number := unquotedNumberType(path); number != "" {
			s.Type = []string{"string", number}
		}
		if holdsDatabaseText(parentPath(path)) {
			s.Type = []string{"string", "number", "boolean", "null"}
		}
	default:
		panic(fmt.Sprintf("cannot generate a schema for topology field %s: unsupported Go kind %s", path, t.Kind()))
	}
	if rule, ok := b.rules[path]; ok {
		rule(s)
		delete(b.rules, path)
	}
	return s
}

func (b *schemaBuilder) schemaForStruct(t reflect.Type, path string) *schemaNode {
	s := &schemaNode{Type: "object", Description: b.describe(t.Name(), ""), Properties: map[string]*schemaNode{}, AdditionalProps: false}
	for i, name := range yamlFieldNames(t) {
		at := strings.TrimPrefix(path+"."+name, ".")
		property := b.schemaForType(t.Field(i).Type, at)
		if text := b.describe(t.Name(), t.Field(i).Name); text != "" {
			property.Description = text
		}
		s.Properties[name] = property
	}
	return s
}
