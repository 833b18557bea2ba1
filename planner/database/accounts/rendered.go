package accounts

import (
	"encoding/base64"
	"fmt"
	"regexp"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// CheckRenderedSecrets warns about each passwordSecret that the manifests contain, but that cannot supply the password.
func CheckRenderedSecrets(t *regions.Topology, desired map[string][]map[string]any) (problems regions.Problems) {
	for i, role := range t.Spec.Roles {
		for _, c := range t.OrderedClusters() {
			if message, hint := describeRenderedSecret(role.PasswordSecret, desired[c.Name]); message != "" {
				problems = append(problems, regions.Problem{
					Severity: regions.SeverityWarning, Code: load.CodePasswordSecret, Message: message, Hint: hint,
					Path: fmt.Sprintf("spec.roles[%d].passwordSecret", i),
				})
				break
			}
		}
	}
	return problems
}

// describeRenderedSecret returns nothing if the objects lack the Secret, because the user may create it separately.
func describeRenderedSecret(name string, objects []map[string]any) (message, hint string) {
	generated := regexp.MustCompile("^" + regexp.QuoteMeta(name) + "-[a-z0-9]{10}$")
	for _, object := range objects {
		switch own := (&unstructured.Unstructured{Object: object}).GetName(); {
		case name == "" || !regions.IsKind(object, "Secret"):
		case own == name:
			return describeRenderedPassword(name, object), "correct the Secret, unless another client sets that key"
		case generated.MatchString(own):
			message = "kustomize appends a hash to the name of a generated Secret, so the manifests have no Secret " + name
			hint = "add `options: {disableNameSuffixHash: true}` to its secretGenerator"
		}
	}
	return message, hint
}

func describeRenderedPassword(name string, secret map[string]any) string {
	password, _, _ := unstructured.NestedString(secret, "stringData", KeyPassword)
	if encoded, _, _ := unstructured.NestedString(secret, "data", KeyPassword); password == "" {
		decoded, _ := base64.StdEncoding.DecodeString(encoded) // the API server rejects other text
		password = string(decoded)
	}
	if why := DescribeUnusablePassword(password); why != "" {
		return "the password in Secret " + name + " " + why
	}
	if password == "" {
		return fmt.Sprintf("Secret %s has no key %q", name, KeyPassword)
	}
	return ""
}
