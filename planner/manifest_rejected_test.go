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
	typedPatchErrorPrefix    = "failed to create typed patch object (default/bank; apps/v1, Kind=StatefulSet): "
	invalidStatefulSetPrefix = `StatefulSet.apps "bank" is invalid: `
	longPortNameError        = `spec.template.spec.containers[0].ports[0].name: Invalid value: "a-very-long-port-name": ` +
		`must be no more than 15 characters`
	immutableServiceNameError   = `spec.serviceName: Invalid value: "other": field is immutable`
	immutablePodManagementError = `spec.podManagementPolicy: Invalid value: "Parallel": field is immutable`
)

// refusalForRejection returns the refusal for an object that the API server rejects after a change to the given field paths.
func refusalForRejection(t *testing.T, kind, reason string, changed ...string) (message, hint string) {
	t.Helper()
	observed := "Service"
	if kind == "StatefulSet" {
		observed = kind
	}
	p := newDeploymentWithEditedObjects(t, observed, func(o *regions.ObjectState) {
		o.Ref.Kind, o.Rejected = kind, reason
		for _, path := range changed {
			o.Live, o.After = withNestedValue(o.Live, path, "old"), withNestedValue(o.After, path, "new")
		}
	}).buildPlan()
	assert.DeepEqual(t, refusalCodes(p), []string{"rejected"})
	return p.Refusals[0].Message, p.Refusals[0].Hint
}

func withNestedValue(object map[string]any, path, value string) map[string]any {
	out := map[string]any{}
	maps.Copy(out, object)
	if key, rest, nested := strings.Cut(path, "."); nested {
		inner, _ := object[key].(map[string]any)
		out[key] = withNestedValue(inner, rest, value)
	} else {
		out[key] = value
	}
	return out
}

func TestRejectionsOfMutableFields(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, reason, inHint string }{
		{
			"StatefulSet", typedPatchErrorPrefix + ".spec.template.spec.volumeMounts: field not declared in schema",
			"spec.template.spec.volumeMounts",
		},
		{
			"StatefulSet", typedPatchErrorPrefix + `.spec.template.spec.containers[name="db"].env: duplicate entries for key [name="A"]`,
			`[name="db"].env`,
		},
		{
			"StatefulSet", typedPatchErrorPrefix + `.spec.template.spec.containers[name="db"].env[name="A"].value: expected string, got ` +
				"&value.valueUnstructured{Value:1}", `env[name="A"].value`,
		},
		{
			"StatefulSet", invalidStatefulSetPrefix +
				`spec.template.spec.tolerations[0].effect: Unsupported value: "noSchedule": supported values: ` +
				`"NoSchedule", "PreferNoSchedule", "NoExecute"`, "tolerations[0].effect",
		},
		{
			"StatefulSet", invalidStatefulSetPrefix + `spec.template.spec.containers[0].volumeMounts[0].name: Not found: "nope"`,
			"volumeMounts[0].name",
		},
		{"StatefulSet", invalidStatefulSetPrefix + longPortNameError, "ports[0].name"},
		{"Job", `Job.batch "bank" is invalid: spec.backoffLimit: Invalid value: -1: must be greater than or equal to 0`, "backoffLimit"},
		{
			"StatefulSet", `statefulsets.apps "bank" is forbidden: ValidatingAdmissionPolicy 'images' with binding 'images' denied ` +
				"request: image tag: field is immutable here", "admission",
		},
		{"StatefulSet", `admission webhook "policy.example.com" denied the request: ` + invalidStatefulSetPrefix +
			immutableServiceNameError, "admission"},
		{
			"StatefulSet", `statefulsets.apps "bank" is forbidden: exceeded quota: q, requested: count/statefulsets.apps=1, used: ` +
				"count/statefulsets.apps=1, limited: count/statefulsets.apps=1", "ResourceQuota",
		},
	} {
		message, hint := refusalForRejection(t, c.kind, c.reason, "spec.serviceName")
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
		{"StatefulSet", invalidStatefulSetPrefix + immutableServiceNameError, []string{"spec.serviceName"}},
		{
			"StatefulSet", invalidStatefulSetPrefix + "[" + immutableServiceNameError + ", " + immutablePodManagementError + "]",
			[]string{"spec.serviceName", "spec.podManagementPolicy"},
		},
		{
			"StatefulSet", invalidStatefulSetPrefix + "spec.volumeClaimTemplates: Invalid value: …: field is immutable",
			[]string{"spec.volumeClaimTemplates"},
		},
		{
			"StatefulSet", invalidStatefulSetPrefix + "spec: Forbidden: updates to statefulset spec for fields other than 'replicas' " +
				"are forbidden",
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
		message, hint := refusalForRejection(t, c.kind, c.reason, append(c.fields, "metadata.labels.mutable")...)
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
	w := newDeploymentWithEditedObjects(t, "StatefulSet", func(o *regions.ObjectState) {
		o.Warnings = []string{
			`spec.volumeClaimTemplates[0].Spec.resources.requests[storage]: fractional byte value "109951162777600m" is invalid, must be ` +
				"an integer",
		}
	}).withEdit(setImage("B"))
	assert.Equal(t, len(w.buildPlan().Refusals), 0)
}

func TestRejectionOfMutableAndImmutableFields(t *testing.T) {
	t.Parallel()
	message, hint := refusalForRejection(t, "StatefulSet", invalidStatefulSetPrefix+"["+longPortNameError+", "+
		immutableServiceNameError+"]", "spec.serviceName")
	assert.Check(t, strings.Contains(message, longPortNameError) && strings.Contains(message, immutableServiceNameError), message)
	assert.Check(t, strings.Contains(hint, "ports[0].name") && strings.Contains(hint, "restore the previous"), hint)
}
