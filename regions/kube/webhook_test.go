package kube

import (
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

func TestLentLeaseReturnsToItsRun(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	clock := time.Now()
	now := func() time.Time { return clock }
	run, drain := LeaseRequest{Holder: "run", Duration: 30 * time.Second}, LeaseRequest{Holder: "drain:1", Duration: drains.LeaseDuration}
	acquire := func(r LeaseRequest) error {
		_, err := c.AcquireLease(t.Context(), namespace, "lock", r, now)
		return err
	}
	renew := func(r LeaseRequest) error { _, err := c.RenewLease(t.Context(), namespace, "lock", r, now); return err }
	lend := func() {
		assert.NilError(t, c.OfferLease(t.Context(), namespace, "lock", "run", now))
		assert.ErrorType(t, renew(run), &LeaseHeldError{})
		assert.NilError(t, acquire(drain))
		assert.ErrorType(t, renew(run), &LeaseHeldError{})
	}
	assert.NilError(t, acquire(run))
	assert.ErrorType(t, acquire(drain), &LeaseHeldError{})
	lend()
	assert.ErrorType(t, acquire(LeaseRequest{Holder: "other", Ended: "run", Duration: run.Duration}), &LeaseHeldError{})
	assert.NilError(t, c.ReleaseLease(t.Context(), namespace, "lock", drain.Holder, now))
	assert.NilError(t, renew(run))
	lend()
	clock = clock.Add(drains.LeaseDuration - time.Second)
	assert.ErrorType(t, renew(run), &LeaseHeldError{})
	clock = clock.Add(time.Second)
	assert.NilError(t, renew(run))
	assert.ErrorType(t, renew(drain), &LeaseLost{})
}

func newWebhookScope(t *testing.T, c *Cluster, namespace string, now func() time.Time) Scope {
	t.Helper()
	scope := newInClusterDNSScope(t, c, namespace, now)
	scope.Webhook, scope.DNSServer = scope.DNSServer, nil
	for _, object := range [][2]string{
		{"ServiceAccount", regions.EvictionWebhookName("bank")},
		{"ServiceAccount", drains.QualifiedName("bank", "c1")},
		{"ConfigMap", drains.StatusName("bank")},
	} {
		metadata := map[string]any{"name": object[1], "namespace": namespace}
		_, err := c.Apply(t.Context(), map[string]any{"apiVersion": "v1", "kind": object[0], "metadata": metadata},
			ApplyOptions{Manager: ManagerQuorate})
		assert.NilError(t, err)
	}
	return scope
}

func TestWebhookCredentialsAreRenewedAndRegistered(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	clock := time.Now()
	scope := newWebhookScope(t, c, namespace, func() time.Time { return clock })
	ref := webhookConfigurationRef(scope)
	register := func() {
		_, err := c.Apply(t.Context(), map[string]any{
			"apiVersion": ref.APIVersion, "kind": ref.Kind, "metadata": map[string]any{"name": ref.Name}, "webhooks": []any{map[string]any{
				"name": "evictions.quorate.dev", "admissionReviewVersions": []any{"v1"}, "sideEffects": "None",
				"clientConfig": map[string]any{"service": map[string]any{"name": "none", "namespace": namespace}},
			}},
		}, ApplyOptions{Manager: ManagerQuorate})
		assert.NilError(t, err)
	}
	issue := func() string {
		assert.Assert(t, mustObserve(t, c, scope).Webhook.CertificateDue != "")
		grant, err := c.IssuePeerToken(t.Context(), scope, "", "c1", scope.Webhook.Watches["c1"])
		assert.NilError(t, err)
		assert.NilError(t, c.StoreWebhookCredentials(t.Context(), scope, []TokenGrant{grant}))
		register() // the overlay must not remove the registration
		assert.Equal(t, mustObserve(t, c, scope).Webhook.CertificateDue, "")
		secret, err := c.getCredentialsSecret(t.Context(), scope.forWebhook())
		assert.NilError(t, err)
		assert.Equal(t, parseTokenClaims(secret.Data["c1.token"]).Namespace, namespace)
		return string(secret.Data[corev1.TLSCertKey])
	}
	register()
	first := issue()
	assert.NilError(t, c.Delete(t.Context(), ref))
	register()
	assert.Equal(t, issue(), first)
	clock = clock.AddDate(2, 1, 0)
	assert.Assert(t, issue() != first)
	assert.NilError(t, c.Delete(t.Context(), ref))
}

func TestWebhookReportFormat(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	scope, at := newWebhookScope(t, c, namespace, time.Now), time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	report := regions.EvictionWebhookReport{
		FormatVersion: "1.0", Probed: at, Reached: true, CertificateExpires: at,
		Waiting: []regions.WaitingEviction{{Pod: "bank-0", UID: "u", Since: at, Requested: at, Reason: "why", NeedsLock: true}},
	}
	const fields = `"probed":"2027-01-02T03:04:05Z","reached":true,"certificate_expires":"2027-01-02T03:04:05Z","waiting":[{"pod":` +
		`"bank-0","uid":"u","since":"2027-01-02T03:04:05Z","requested":"2027-01-02T03:04:05Z","reason":"why","needs_lock":true}]`
	configMaps := c.clientset.CoreV1().ConfigMaps(namespace)
	_, err := configMaps.Update(t.Context(), &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: "quorate-drain-bank-status"},
		Data:       map[string]string{"report.json": `{"format_version":"1.0",` + fields + `}`},
	}, metav1.UpdateOptions{})
	assert.NilError(t, err)
	assert.DeepEqual(t, mustObserve(t, c, scope).Webhook.Report, report)

	records := []regions.EvictionRecord{{Cluster: "c1", Pod: "bank-0", UID: "u", Time: at}}
	report.FormatVersion, report.BlockProblem, report.Admitted, report.Unadmitted = "1.1", "no PDB", records, records
	assert.NilError(t, c.UpdateWebhookReport(t.Context(), scope, func(r *regions.EvictionWebhookReport) {
		r.BlockProblem, r.Admitted, r.Unadmitted = "no PDB", records, records
	}))
	stored, err := configMaps.Get(t.Context(), "quorate-drain-bank-status", metav1.GetOptions{})
	assert.NilError(t, err)
	const record = `[{"cluster":"c1","pod":"bank-0","uid":"u","time":"2027-01-02T03:04:05Z"}]`
	assert.Equal(t, stored.Data["report.json"], `{"format_version":"1.1",`+fields+`,"block_problem":"no PDB","admitted":`+record+
		`,"unadmitted":`+record+`}`)
	assert.DeepEqual(t, mustObserve(t, c, scope).Webhook.Report, report)
}

// Only the Eviction API's deletion of a pod that was not terminating counts as an eviction.
func TestWatchMembersReportsEvictions(t *testing.T) {
	t.Parallel()
	c, scope := installDatabaseWithPDB(t)
	pods := make(chan drains.Pod, 100)
	go c.WatchMembers(t.Context(), scope, func(p drains.Pod) { pods <- p }, func(err error) { t.Error(err) })
	<-pods
	assert.NilError(t, c.evictPod(t, scope.Namespace, "db-2", false))
	assert.NilError(t, c.clientset.CoreV1().Pods(scope.Namespace).Delete(t.Context(), "db-1", metav1.DeleteOptions{}))
	wasEvicted := map[int]bool{}
	eventually(t, "both pods are terminating", func() bool {
		for len(pods) > 0 {
			if p := <-pods; p.Terminating {
				wasEvicted[p.ID.Ordinal] = !p.Evicted.IsZero()
			}
		}
		return len(wasEvicted) == 2
	})
	assert.DeepEqual(t, wasEvicted, map[int]bool{1: false, 2: true})
}

// The webhook follows the recorded topology, so it needs its token for a cluster that the topology file has dropped.
func TestStoringWebhookTokensKeepsOtherTokensAndIssuesNoCertificate(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	scope := newWebhookScope(t, c, namespace, time.Now)
	grant, err := c.IssuePeerToken(t.Context(), scope, "", "c1", scope.Webhook.Watches["c1"])
	assert.NilError(t, err)
	assert.NilError(t, c.StorePeerTokens(t.Context(), scope, "", []TokenGrant{grant}))
	grant.Cluster, scope.Webhook.Watches = "other", map[string]Endpoint{"other": grant.endpoint}
	assert.NilError(t, c.StorePeerTokens(t.Context(), scope, "", []TokenGrant{grant}))
	secret, err := c.getCredentialsSecret(t.Context(), scope.forWebhook())
	assert.NilError(t, err)
	assert.DeepEqual(t, slices.Sorted(maps.Keys(secret.Data)), []string{"c1.token", "kubeconfig", "other.token"})
}
