package planner_test

import (
	"maps"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// The messages were recorded from kube-apiserver 1.37, except for the webhook's and that of older servers.
const (
	untyped      = "failed to create typed patch object (default/bank; apps/v1, Kind=StatefulSet): "
	invalidSet   = `StatefulSet.apps "bank" is invalid: `
	longPortName = `spec.template.spec.containers[0].ports[0].name: Invalid value: "a-very-long-port-name": ` +
		`must be no more than 15 characters`
	otherService  = `spec.serviceName: Invalid value: "other": field is immutable`
	otherOrdering = `spec.podManagementPolicy: Invalid value: "Parallel": field is immutable`
)

// rejectionOf returns the refusal for an object that the API server rejects after a change to the given field paths.
func rejectionOf(t *testing.T, kind, reason string, changed ...string) (message, hint string) {
	t.Helper()
	observed := "Service"
	if kind == "StatefulSet" {
		observed = kind
	}
	p := writtenTo(t, observed, func(o *regions.ObjectState) {
		o.Ref.Kind, o.Rejected = kind, reason
		for _, path := range changed {
			o.Live, o.After = withValue(o.Live, path, "old"), withValue(o.After, path, "new")
		}
	}).build()
	assert.DeepEqual(t, refused(p), []string{"rejected"})
	return p.Refusals[0].Message, p.Refusals[0].Hint
}

func withValue(object map[string]any, path, value string) map[string]any {
	out := map[string]any{}
	maps.Copy(out, object)
	if key, rest, nested := strings.Cut(path, "."); nested {
		inner, _ := object[key].(map[string]any)
		out[key] = withValue(inner, rest, value)
	} else {
		out[key] = value
	}
	return out
}

func TestRejectionsOfMutableFields(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, reason, inHint string }{
		{"StatefulSet", untyped + ".spec.template.spec.volumeMounts: field not declared in schema", "spec.template.spec.volumeMounts"},
		{"StatefulSet", untyped + `.spec.template.spec.containers[name="db"].env: duplicate entries for key [name="A"]`, `[name="db"].env`},
		{
			"StatefulSet", untyped + `.spec.template.spec.containers[name="db"].env[name="A"].value: expected string, got ` +
				"&value.valueUnstructured{Value:1}", `env[name="A"].value`,
		},
		{
			"StatefulSet", invalidSet + `spec.template.spec.tolerations[0].effect: Unsupported value: "noSchedule": supported values: ` +
				`"NoSchedule", "PreferNoSchedule", "NoExecute"`, "tolerations[0].effect",
		},
		{"StatefulSet", invalidSet + `spec.template.spec.containers[0].volumeMounts[0].name: Not found: "nope"`, "volumeMounts[0].name"},
		{"StatefulSet", invalidSet + longPortName, "ports[0].name"},
		{"Job", `Job.batch "bank" is invalid: spec.backoffLimit: Invalid value: -1: must be greater than or equal to 0`, "backoffLimit"},
		{
			"StatefulSet", `statefulsets.apps "bank" is forbidden: ValidatingAdmissionPolicy 'images' with binding 'images' denied ` +
				"request: image tag: field is immutable here", "admission",
		},
		{"StatefulSet", `admission webhook "policy.example.com" denied the request: ` + invalidSet + otherService, "admission"},
		{
			"StatefulSet", `statefulsets.apps "bank" is forbidden: exceeded quota: q, requested: count/statefulsets.apps=1, used: ` +
				"count/statefulsets.apps=1, limited: count/statefulsets.apps=1", "ResourceQuota",
		},
	} {
		message, hint := rejectionOf(t, c.kind, c.reason, "spec.serviceName")
		assert.Check(t, strings.Contains(message, c.reason), message)
		assert.Check(t, strings.Contains(hint, c.inHint) && !strings.Contains(hint, "restore the previous"), "%s: %s", c.reason, hint)
	}
}

func TestRejectionsOfImmutableFields(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind, reason string
		fields       []string
	}{
		{"StatefulSet", invalidSet + otherService, []string{"spec.serviceName"}},
		{
			"StatefulSet", invalidSet + "[" + otherService + ", " + otherOrdering + "]",
			[]string{"spec.serviceName", "spec.podManagementPolicy"},
		},
		{
			"StatefulSet", invalidSet + "spec.volumeClaimTemplates: Invalid value: …: field is immutable",
			[]string{"spec.volumeClaimTemplates"},
		},
		{
			"StatefulSet", invalidSet + "spec: Forbidden: updates to statefulset spec for fields other than 'replicas' are forbidden",
			[]string{"spec.serviceName"},
		},
		{
			"Service", `Service "bank" is invalid: spec.clusterIPs[0]: Invalid value: ["10.96.0.9"]: may not change once set`,
			[]string{"spec.clusterIP"},
		},
		{"Job", `Job.batch "bank" is invalid: spec.template: Invalid value: …: field is immutable`, []string{"spec.template.image"}},
		{"ConfigMap", "ConfigMap \"bank\" is invalid: data: Forbidden: field is immutable when `immutable` is set", []string{"data.a"}},
		{"Secret", `Secret "bank" is invalid: type: Invalid value: "a.b/c": field is immutable`, []string{"type"}},
		{
			"PersistentVolumeClaim", `PersistentVolumeClaim "bank" is invalid: spec: Forbidden: spec is immutable after creation except ` +
				"resources.requests and volumeAttributesClassName for bound claims", []string{"spec.accessModes"},
		},
	} {
		message, hint := rejectionOf(t, c.kind, c.reason, append(c.fields, "metadata.labels.mutable")...)
		for _, field := range c.fields {
			assert.Check(t, strings.Contains(message, field+": old → new"), message)
		}
		assert.Check(t, !strings.Contains(message, "labels.mutable") && strings.Contains(hint, "restore the previous"), "%s; %s",
			message, hint)
		assert.Check(t, c.kind != "PersistentVolumeClaim" || !strings.Contains(hint, "delete"), hint)
	}
}

// The API server repeats this warning on every update of a StatefulSet that has such a volume, whose pods start nevertheless.
func TestFractionalStorageWarningDoesNotBlockUpdates(t *testing.T) {
	t.Parallel()
	w := writtenTo(t, "StatefulSet", func(o *regions.ObjectState) {
		o.Warnings = []string{
			`spec.volumeClaimTemplates[0].Spec.resources.requests[storage]: fractional byte value "109951162777600m" is invalid, must be ` +
				"an integer",
		}
	}).change(to("B"))
	assert.Equal(t, len(w.build().Refusals), 0)
}

func TestRejectionWithBothKindsOfReasons(t *testing.T) {
	t.Parallel()
	message, hint := rejectionOf(t, "StatefulSet", invalidSet+"["+longPortName+", "+otherService+"]", "spec.serviceName")
	assert.Check(t, strings.Contains(message, longPortName) && strings.Contains(message, otherService), message)
	assert.Check(t, strings.Contains(hint, "ports[0].name") && strings.Contains(hint, "restore the previous"), hint)
}
