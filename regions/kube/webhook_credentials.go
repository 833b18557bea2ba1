package kube

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/drains"
)

// WebhookPathKey is the Secret key of the random URL path at which the webhook accepts requests. Only the API server knows it, so other
// pods cannot make the webhook take the lock or move the leader.
const WebhookPathKey = "path"

const webhookCertificateLifetime = 3 * 365 * 24 * time.Hour

func webhookConfigurationRef(scope Scope) regions.ObjectRef {
	return regions.ObjectRef{
		APIVersion: "admissionregistration.k8s.io/v1", Kind: "ValidatingWebhookConfiguration",
		Name: drains.QualifiedName(scope.Deployment, scope.Namespace),
	}
}

// StoreWebhookCredentials stores the grants, and issues and registers the serving certificate if that is due.
func (s credentialStore) StoreWebhookCredentials(ctx context.Context, scope Scope, grants []TokenGrant) error {
	if err := s.StoreGrants(ctx, scope.forWebhook(), grants); err != nil {
		return err
	}
	data, due, err := s.checkWebhookCertificate(ctx, scope)
	if err != nil || due == "" {
		return err
	}
	owner, err := s.getServiceAccount(ctx, scope.Namespace, regions.EvictionWebhookName(scope.Deployment))
	if owner == nil {
		return cmp.Or(err, fmt.Errorf("cluster %s: the eviction webhook has no ServiceAccount. Apply the overlay first", s.name))
	}
	next := map[string][]byte{
		corev1.TLSCertKey: data[corev1.TLSCertKey], corev1.TLSPrivateKeyKey: data[corev1.TLSPrivateKeyKey],
		WebhookPathKey: data[WebhookPathKey],
	}
	if len(next[WebhookPathKey]) == 0 {
		next[WebhookPathKey] = bytes.ToLower([]byte("/" + rand.Text()))
	}
	bundle := data[corev1.TLSCertKey] // the pods serve it until the kubelets have updated their files
	if webhookCertificateDue(data, scope.Webhook.Now()) != "" {
		if next[corev1.TLSCertKey], next[corev1.TLSPrivateKeyKey], err = newWebhookCertificate(scope); err != nil {
			return fmt.Errorf("cannot generate the eviction webhook's certificate: %w", err)
		}
		bundle = slices.Concat(next[corev1.TLSCertKey], bundle)
	}
	err = s.patchOutsideOverlay(ctx, webhookConfigurationRef(scope), map[string]any{"webhooks": []any{map[string]any{
		"name":         "evictions.quorate.dev",
		"clientConfig": map[string]any{"caBundle": bundle, "service": map[string]any{"path": string(next[WebhookPathKey])}},
	}}})
	if err != nil {
		return err
	}
	secret := regions.ObjectRef{APIVersion: "v1", Kind: "Secret", Namespace: scope.Namespace, Name: drains.SecretName(scope.Deployment)}
	return s.patchOutsideOverlay(ctx, secret, map[string]any{"data": next, "metadata": map[string]any{"ownerReferences": []any{
		map[string]any{"apiVersion": "v1", "kind": "ServiceAccount", "name": owner.Name, "uid": owner.UID}, // so that it is deleted with it
	}}})
}

// checkWebhookCertificate returns the Secret's data, and why the certificate must be issued or registered, or "".
func (s credentialStore) checkWebhookCertificate(ctx context.Context, scope Scope) (data map[string][]byte, due string, _ error) {
	secret, err := s.getCredentialsSecret(ctx, scope.forWebhook())
	if err != nil {
		return nil, "", err
	}
	if due := webhookCertificateDue(secret.Data, scope.Webhook.Now()); due != "" {
		return secret.Data, due, nil
	}
	configuration, err := s.ReadObject(ctx, webhookConfigurationRef(scope))
	if webhooks, _ := configuration["webhooks"].([]any); len(webhooks) > 0 {
		webhook, _ := webhooks[0].(map[string]any)
		encoded, _, _ := unstructured.NestedString(webhook, "clientConfig", "caBundle")
		path, _, _ := unstructured.NestedString(webhook, "clientConfig", "service", "path")
		bundle, _ := base64.StdEncoding.DecodeString(encoded)
		if bytes.Contains(bundle, secret.Data[corev1.TLSCertKey]) && path != "" && path == string(secret.Data[WebhookPathKey]) {
			return secret.Data, "", nil
		}
	}
	return secret.Data, "the API server does not trust the certificate", err
}

func webhookCertificateDue(data map[string][]byte, now time.Time) string {
	switch pair, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey]); {
	case err != nil:
		return "there is no certificate"
	case now.After(pair.Leaf.NotAfter):
		return "the certificate expired on " + pair.Leaf.NotAfter.Format(time.DateOnly)
	case pair.Leaf.NotAfter.Sub(now) < certificates.RenewBefore:
		return regions.WebhookRenewalDue
	}
	return ""
}

// newWebhookCertificate returns a self-signed certificate, so that no CA can vouch for another server.
func newWebhookCertificate(scope Scope) (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	now := scope.Webhook.Now()
	template := &x509.Certificate{
		DNSNames:  []string{regions.EvictionWebhookName(scope.Deployment) + "." + scope.Namespace + ".svc"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(webhookCertificateLifetime),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	template.Subject.CommonName = regions.EvictionWebhookName(scope.Deployment)
	if certificate, err = x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private); err != nil {
		return nil, nil, err
	}
	key, err = x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), err
}
