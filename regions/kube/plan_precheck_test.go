package kube

import (
	"encoding/json"
	"net/http"
	"path"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// Each PVC's name selects the API server's response to its dry-run deletion.
func TestPrecheckClassifiesResponses(t *testing.T) {
	t.Parallel()
	responses := map[string]metav1.Status{
		"allowed": {Code: 200},
		"missing": {Code: 404, Reason: metav1.StatusReasonNotFound},
		"rbac": {
			Code: 403, Reason: metav1.StatusReasonForbidden,
			Message: `forbidden: User "u" cannot delete resource "x" in API group ""`,
		},
		"policy":       {Code: 422, Reason: metav1.StatusReasonInvalid, Message: "ValidatingAdmissionPolicy denied request"},
		"webhook-down": {Code: 500, Reason: metav1.StatusReasonInternalError, Message: "failed calling webhook"},
		"quota":        {Code: 403, Reason: metav1.StatusReasonForbidden, Message: "forbidden: exceeded quota: storage"},
		"side-effects": {Code: 400, Reason: metav1.StatusReasonBadRequest, Message: `admission webhook "w" does not support dry run`},
	}
	server := startTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := responses["rbac"] // for the list of ResourceQuotas
		if r.Method == http.MethodDelete {
			var options metav1.DeleteOptions
			assert.Check(t, json.NewDecoder(r.Body).Decode(&options) == nil && len(options.DryRun) == 1 && r.URL.Query().Has("dryRun"))
			assert.Check(t, path.Dir(r.URL.Path) == "/api/v1/namespaces/n/persistentvolumeclaims", r.URL.Path)
			status = responses[path.Base(r.URL.Path)]
		}
		status.Kind, status.APIVersion, status.Status = "Status", "v1", metav1.StatusFailure
		if status.Code == http.StatusOK {
			status.Status = metav1.StatusSuccess
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(int(status.Code))
		_ = json.NewEncoder(w).Encode(status)
	}))
	c := openClusterAt(t, server, Options{})
	key := func(name string) regions.WriteKey {
		return regions.WriteKey{Action: regions.WriteDelete, Object: pvcObjectRef("n", name)}
	}
	var writes []regions.PlannedWrite
	for name := range responses {
		writes = append(writes, regions.PlannedWrite{WriteKey: key(name)})
	}
	expected := func(names ...string) map[regions.WriteKey]string {
		out := map[regions.WriteKey]string{}
		for _, name := range names {
			out[key(name)] = responses[name].Message
		}
		return out
	}
	assert.DeepEqual(t, c.Precheck(t.Context(), newTestScope("n"), writes), regions.Precheck{
		Denied: expected("policy", "webhook-down"), OverQuota: expected("quota"), Unchecked: expected("side-effects", "rbac"),
		QuotasHidden: true,
	})
}
