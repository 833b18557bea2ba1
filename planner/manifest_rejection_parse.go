package planner

import (
	"regexp"
	"slices"
	"strings"
)

// fieldError is one entry of an API server's validation error (apimachinery, field.Error).
type fieldError struct{ field, detail string }

func (e fieldError) isImmutable() bool {
	return slices.ContainsFunc([]string{
		"field is immutable", "may not change once set", "spec is immutable after creation", "cannot change roleRef",
		immutableStatefulSetMessage,
	}, func(phrase string) bool { return strings.Contains(e.detail, phrase) })
}

// isDeniedByAdmission recognises a denial by an admission policy or webhook. The rest of such a message is free text.
func isDeniedByAdmission(reason string) bool {
	return strings.Contains(reason, " denied request") || strings.Contains(reason, " denied the request")
}

// parseFieldErrors splits a validation error into its entries. It returns none for any other rejection.
func parseFieldErrors(reason string) []fieldError {
	if isDeniedByAdmission(reason) {
		return nil
	}
	starts := regexp.MustCompile(`(?:^|is invalid: \[?|, )([a-zA-Z][\w.[\]/-]*): (?:Invalid value|Unsupported value|Duplicate value|`+
		`Required value|Forbidden|Not found|Too long|Too many|field is immutable)`).FindAllStringSubmatchIndex(reason, -1)
	out := make([]fieldError, len(starts))
	for i, at := range starts {
		end := len(reason)
		if i+1 < len(starts) {
			end = starts[i+1][0]
		}
		out[i] = fieldError{reason[at[2]:at[3]], reason[at[3]:end]}
	}
	return out
}

// RejectsImmutableField reports whether an API server's message names a change of an immutable field as a reason.
func RejectsImmutableField(reason string) bool {
	return slices.ContainsFunc(parseFieldErrors(reason), fieldError.isImmutable)
}

// RejectionHint returns the next step for an object that an API server rejected with this message. It is empty if the message is
// not a rejection of the object's content, or names only immutable fields.
func RejectionHint(reason string) string {
	const source = " in the topology's patches or in your manifests"
	schema := regexp.MustCompile(`failed to create typed patch object \(.*?\): (?:errors:\s+)?\.(\S+): (.*)`).FindStringSubmatch(reason)
	switch {
	case isDeniedByAdmission(reason):
		return "change the object to satisfy this admission policy or webhook, or ask the cluster's administrator for an exemption"
	case strings.Contains(reason, "exceeded quota: "):
		return "raise this ResourceQuota, or free some of it in the namespace"
	case schema == nil:
	case strings.HasPrefix(schema[2], "field not declared in schema"):
		return "check the spelling and the indentation of " + schema[1] + source + "; `kubectl explain` lists the fields of this cluster"
	case strings.HasPrefix(schema[2], "duplicate entries"):
		return "remove the duplicate from " + schema[1] + source + "; a strategic merge patch replaces an entry by its name"
	default:
		return "correct the type of " + schema[1] + source
	}
	var fields []string
	for _, e := range parseFieldErrors(reason) {
		if !e.isImmutable() && !slices.Contains(fields, e.field) {
			fields = append(fields, e.field)
		}
	}
	if len(fields) == 0 {
		return ""
	}
	return "correct " + joinWithAnd(fields) + " in the topology or in your manifests"
}
