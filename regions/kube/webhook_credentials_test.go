package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
)

func TestYearlyRunsNeverLetTheWebhookCertificateExpire(t *testing.T) {
	t.Parallel()
	issued := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	certificate, key, err := newWebhookCertificate(Scope{Webhook: &DNSServerScope{Now: func() time.Time { return issued }}})
	assert.NilError(t, err)
	data := map[string][]byte{corev1.TLSCertKey: certificate, corev1.TLSPrivateKeyKey: key}
	assert.Equal(t, webhookCertificateDue(data, issued), "")
	for day := range 3 * 365 { // a run that does not renew it must leave a year, and the 60 days in which the status warns
		assert.Assert(t, webhookCertificateDue(data, issued.AddDate(0, 0, day)) != "" || 3*365-day > 366+60, "day %d", day)
	}
}
