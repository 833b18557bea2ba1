package profiles

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// Digest identifies the profile's behaviour in a saved plan. It hashes the values under their profile.yaml keys, so renaming or
// reordering Go fields does not change it. Unset fields, message text and fields tagged json:"-" are omitted. For a profile from a
// directory, it covers every value in the file.
func (p Profile) Digest() string {
	if p.sourceDigest != "" {
		return p.sourceDigest
	}
	p.CompatibleDigests = nil
	text, _ := json.Marshal(digestValue(reflect.ValueOf(p), "")) // maps, slices and scalars always encode
	return hashText(string(text))
}

// MatchesDigest reports whether a saved plan with this profile digest runs unchanged with the profile.
func (p Profile) MatchesDigest(digest string) bool {
	return digest == p.Digest() || digest != "" && digest == p.legacyDigest
}

func hashText(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// isMessageOnlyField reports whether the field at this path of profile.yaml is only used in messages.
func isMessageOnlyField(path string) bool {
	return slices.Contains([]string{
		"hooks.healthCheck.tables.name", "hooks.healthCheck.tables.messages", "hooks.voters.description", "commandLine.title",
		"topology.image", "upgrade.minorUpgradeAdvice", "upgrade.downgradeAdvice", "upgrade.finalization.blocked",
		"upgrade.finalization.blockers.message", "upgrade.finalization.blockers.description",
		"configuration.parameters.reason", "configuration.clientAuthentication.reason",
	}, path)
}

// digestValue converts the value at a path of profile.yaml to plain data. List indexes and map keys are not part of the path.
func digestValue(v reflect.Value, path string) any {
	switch v.Kind() {
	case reflect.Pointer:
		return digestValue(v.Elem(), path)
	case reflect.Invalid:
		return nil
	case reflect.Struct:
		fields := map[string]any{}
		addDigestFields(fields, v, path)
		return fields
	case reflect.Slice:
		items := make([]any, v.Len())
		for i := range items {
			items[i] = digestValue(v.Index(i), path)
		}
		return items
	case reflect.Map:
		entries := map[string]any{}
		for key, value := range v.Seq2() {
			entries[key.String()] = digestValue(value, path)
		}
		return entries
	default:
		return v.Interface()
	}
}

func addDigestFields(fields map[string]any, v reflect.Value, path string) {
	for i := range v.NumField() {
		field := v.Type().Field(i)
		name, options, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		name = cmp.Or(name, strings.ToLower(field.Name)) // as the YAML decoder names it
		fieldPath := strings.TrimPrefix(path+"."+name, ".")
		switch {
		case !field.IsExported(), v.Field(i).IsZero(), name == "-", field.Tag.Get("json") == "-", isMessageOnlyField(fieldPath):
		case options == "inline":
			addDigestFields(fields, v.Field(i), path)
		default:
			value := digestValue(v.Field(i), fieldPath)
			if nested, isStruct := value.(map[string]any); !isStruct || len(nested) > 0 || field.Type.Kind() == reflect.Pointer {
				fields[name] = value
			}
		}
	}
}
