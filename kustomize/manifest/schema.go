package manifest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/load"
)

// SchemaVersion is the Kubernetes release whose fields and enum values CheckSchema knows. A newer API server may accept more.
const SchemaVersion = "v1.37"

//nolint:gochecknoglobals // built once, never changed
var builtinKindsScheme = sync.OnceValue(func() *runtime.Scheme {
	scheme := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, policyv1.AddToScheme,
		networkingv1.AddToScheme, rbacv1.AddToScheme)
	if err := builder.AddToScheme(scheme); err != nil {
		panic(err) // duplicate type name in k8s.io/api
	}
	return scheme
})

// CheckSchema reports unknown fields, duplicate list entries and invalid enum values in an object of a built-in kind. Server-side apply
// rejects all three. Values of the wrong type are left to [kustomize.CheckPools].
func CheckSchema(object map[string]any) []Finding {
	version, _ := object["apiVersion"].(string)
	kind, _ := object["kind"].(string)
	typ, known := builtinKindsScheme().AllKnownTypes()[schema.FromAPIVersionAndKind(version, kind)]
	if !known {
		return nil
	}
	validator := schemaValidator{kind: kind, name: objectName(object)}
	validator.validateValue(object, typ)
	slices.SortFunc(validator.findings, func(a, b Finding) int { return cmp.Compare(a.Subject, b.Subject) })
	return validator.findings
}

// schemaValidator compares an object with its Go type.
type schemaValidator struct {
	kind, name string
	path       []string // to the current value
	findings   []Finding
}

func (s *schemaValidator) addFinding(code, hint, format string, args ...any) {
	path := strings.ReplaceAll(strings.Join(s.path, "."), ".[", "[")
	s.findings = append(s.findings, Finding{
		Code: code, Kind: s.kind, Name: s.name, Subject: path, Hint: hint,
		Message: texts.SafeLine(path + " " + fmt.Sprintf(format, args...)),
	})
}

func (s *schemaValidator) pushPath(segment string) { s.path = append(s.path, segment) }
func (s *schemaValidator) popPath()                { s.path = s.path[:len(s.path)-1] }

func (s *schemaValidator) validateValue(value any, typ reflect.Type) {
	if typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	switch v := value.(type) {
	case map[string]any:
		if typ.Kind() == reflect.Struct && !reflect.PointerTo(typ).Implements(reflect.TypeFor[json.Unmarshaler]()) {
			s.validateObject(v, typ)
		}
	case string:
		if allowed := enumValues()[typ]; v != "" && allowed != nil && !slices.Contains(allowed, v) {
			s.addFinding(load.CodeInvalidEnum, "write one of "+strings.Join(allowed, ", "), "has the invalid value %q", v)
		}
	}
}

func (s *schemaValidator) validateObject(object map[string]any, typ reflect.Type) {
	fields := jsonFields(typ)
	for key, value := range object {
		s.pushPath(key)
		field, known := fields[key]
		switch items, isList := value.([]any); {
		case !known:
			s.addFinding(load.CodeUnknownManifestField, unknownFieldHint(key, fields), "is not a field of %s in Kubernetes %s",
				typ.Name(),
				SchemaVersion)
		case isList && field.Type.Kind() == reflect.Slice:
			s.validateList(items, field)
		default:
			s.validateValue(value, field.Type)
		}
		s.popPath()
	}
}

// validateList checks the items of a list. An item is addressed by its merge key if it has one, so its path survives reordering.
func (s *schemaValidator) validateList(items []any, field reflect.StructField) {
	mergeKey := field.Tag.Get("patchMergeKey")
	var seen [][3]string
	for i, item := range items {
		entry, _ := item.(map[string]any)
		if entry[mergeKey] == nil {
			s.pushPath(fmt.Sprintf("[%d]", i))
		} else {
			// Ports and spread constraints have a second key (+listMapKey), which is not in the struct tags.
			protocol, _ := entry["protocol"].(string)
			unsatisfiable, _ := entry["whenUnsatisfiable"].(string)
			key := [3]string{fmt.Sprint(entry[mergeKey]), cmp.Or(protocol, string(corev1.ProtocolTCP)), unsatisfiable}
			s.pushPath("[" + mergeKey + "=" + key[0] + "]")
			if slices.Contains(seen, key) {
				s.addFinding(load.CodeDuplicateEntry, "remove the duplicate. To change an existing entry, use a strategic merge patch",
					"is listed twice, which server-side apply rejects")
			}
			seen = append(seen, key)
		}
		s.validateValue(item, field.Type.Elem())
		s.popPath()
	}
}

var jsonFieldsCache sync.Map //nolint:gochecknoglobals // reflect.Type → the result of jsonFields, which never changes

// jsonFields returns the fields of a struct by their JSON names, including those of inlined structs.
func jsonFields(typ reflect.Type) map[string]reflect.StructField {
	if cached, found := jsonFieldsCache.Load(typ); found {
		fields, _ := cached.(map[string]reflect.StructField)
		return fields
	}
	fields := map[string]reflect.StructField{}
	for field := range typ.Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			fields[name] = field
		} else if field.Anonymous {
			maps.Copy(fields, jsonFields(field.Type))
		}
	}
	jsonFieldsCache.Store(typ, fields)
	return fields
}

// unknownFieldHint says where a misplaced field belongs, or suggests a similar name.
func unknownFieldHint(key string, siblings map[string]reflect.StructField) string {
	var places []string
	for _, owner := range []struct {
		typ   reflect.Type
		place string
	}{
		{reflect.TypeFor[appsv1.StatefulSetSpec](), "the StatefulSet's spec"},
		{reflect.TypeFor[corev1.PodSpec](), "spec.template.spec"},
		{reflect.TypeFor[corev1.Container](), "a container"},
		{reflect.TypeFor[corev1.PodSecurityContext](), "the pod's securityContext"},
		{reflect.TypeFor[corev1.SecurityContext](), "a container's securityContext"},
		{reflect.TypeFor[corev1.Affinity](), "spec.template.spec.affinity"},
	} {
		if _, found := jsonFields(owner.typ)[key]; found {
			places = append(places, owner.place)
		}
	}
	if len(places) > 0 {
		return "check the indentation: field \"" + key + "\" belongs in " + strings.Join(places, " or ")
	}
	return texts.SuggestName(key, slices.Sorted(maps.Keys(siblings)))
}
