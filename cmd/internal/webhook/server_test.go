package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/drains"
	"quorate.dev/quorate/internal/evictions"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

type fakeCluster struct{ Cluster }

func (fakeCluster) Name() string { return "use1" }

func (fakeCluster) ReadPodMetadata(_ context.Context, _, name string) (*metav1.ObjectMeta, error) {
	if name == "unreadable-0" {
		return nil, errors.New("timeout")
	}
	return map[string]*metav1.ObjectMeta{
		"safe-0": {UID: "1"}, "unsafe-0": {UID: "2"}, "slow-0": {UID: "3"}, "dry-0": {UID: "4"}, "buggy-0": {UID: "5"},
		"terminating-0": {DeletionTimestamp: new(metav1.Now())},
		"allowed-0":     {Annotations: map[string]string{drains.AllowAnnotation: "true"}},
	}[name], nil
}

// attempt admits safe-0 at once, slow-0 after half a minute, and dry-0 only as a dry run.
func attempt(ctx context.Context, e *evictions.Eviction) error {
	if _, isDryRun := e.Target(); e.Replica.Pool == "unsafe" || e.Replica.Pool == "dry" && !isDryRun {
		return errors.New("unsafe")
	}
	if e.Replica.Pool == "buggy" {
		panic("bug")
	}
	if e.Replica.Pool == "slow" {
		time.Sleep(30 * time.Second)
	}
	return e.AdmitUnchecked(ctx)
}

// evict returns the code of the denial, or 0.
func evict(t *testing.T, s *Server, path, name, options string) int {
	t.Helper()
	body := fmt.Sprintf(`{"request": {"uid": "u", "name": %q, "namespace": "bank", "subResource": "eviction", "dryRun": false,
		"object": {"deleteOptions": {%s}}}}`, name, options)
	answer, began := httptest.NewRecorder(), time.Now()
	s.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, strings.NewReader(body)))
	var review admissionv1.AdmissionReview
	assert.NilError(t, json.Unmarshal(answer.Body.Bytes(), &review))
	assert.Assert(t, review.Response.UID == "u" && time.Since(began) <= 10*time.Second)
	if review.Response.Allowed {
		return 0
	}
	return int(review.Response.Result.Code)
}

func TestAdmissionAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &Server{
			Cluster: fakeCluster{}, Scope: kube.Scope{Deployment: "bank", Namespace: "bank"}, Log: slog.New(slog.DiscardHandler),
			Credentials: fstest.MapFS{kube.WebhookPathKey: {Data: []byte("/secret")}},
			Queue:       &evictions.Queue{Attempt: attempt, Publish: func(context.Context, regions.WaitingEviction) error { return nil }},
		}
		go s.Queue.Run(t.Context())
		for name, want := range map[string]int{
			"safe-0": 0, "terminating-0": 0, "allowed-0": 0, "other": 0, "unsafe-0": 429, "unreadable-0": 429, "dry-0": 429, "gone-0": 404,
			"buggy-0": 429, drains.ProbeName("bank"): 403,
		} {
			assert.Equal(t, evict(t, s, "/secret", name, ""), want, name)
			time.Sleep(2 * time.Minute)
		}
		assert.Equal(t, evict(t, s, "/secret", "dry-0", `"dryRun": ["All"]`), 0)
		assert.Equal(t, evict(t, s, "/guessed", "safe-0", ""), 429)
		for _, want := range []int{429, 429, 0} { // the checks continue between the retries
			assert.Equal(t, evict(t, s, "/secret", "slow-0", ""), want)
			time.Sleep(5 * time.Second)
		}
	})
}
