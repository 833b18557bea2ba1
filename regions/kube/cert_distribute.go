package kube

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// annotationDistributedDigest holds a digest of the certificates in a Secret that quorate copies from cert-manager.
const annotationDistributedDigest = "quorate.dev/handed-on"

// checkDistributedSecrets records in state whether the Secrets copied from cert-manager differ from the ConfigMap. The mounted Secrets are
// authoritative: a run may have been interrupted before publishing, or cert-manager may have renewed them before quorate took over
// distribution.
func (s certificateStore) checkDistributedSecrets(ctx context.Context, scope Scope, state *regions.CertificatesState) error {
	wanted, files := map[string]string{regions.CertificatesName(scope.Deployment): caBundleDigest(state.Trusted)}, map[string]string{}
	for file, chain := range state.Chains {
		name := regions.IssuedSecretName(scope.Deployment, file)
		wanted[name], files[name] = chainDigest(chain), file
	}
	state.Unmounted = ""
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		found, err := s.readSecretAnnotation(ctx, scope, name, annotationDistributedDigest)
		state.HandedOn = state.HandedOn || found != "" && name != regions.CertificatesName(scope.Deployment)
		switch {
		case apierrors.IsNotFound(err):
			state.Unmounted = "Secret/" + name + " is missing"
		case apierrors.IsForbidden(err): // planning does not require access to Secrets
		case err != nil:
			return err
		case found != wanted[name]:
			state.Unmounted = "the certificates in Secret/" + name + " differ from the certificates that quorate distributed to the " +
				"replicas"
			if files[name] == "" || scope.Certificates != CertificatesWithKeys {
				continue // this read level must not read keys
			}
			mounted, err := s.readSecretCertificates(ctx, scope, name)
			if err != nil {
				return err
			}
			if mounted != nil && mounted.certificates[corev1.TLSCertKey] != "" {
				state.Chains[files[name]] = mounted.certificates[corev1.TLSCertKey]
			}
		}
	}
	return nil
}

func caBundleDigest(trusted string) string {
	return certDataDigest(map[string]string{caBundleFile: trusted})
}

func chainDigest(chain string) string {
	return certDataDigest(map[string]string{corev1.TLSCertKey: chain})
}

// DistributeCertificates copies the certificates that cert-manager issued to the Secrets that the pods mount, and publishes them. Those
// Secrets always contain a complete key pair.
func (s certificateStore) DistributeCertificates(ctx context.Context, scope Scope, given regions.CertificatesState) error {
	for _, file := range slices.Sorted(maps.Keys(given.Chains)) {
		content, err := s.readIssuedKeyPair(ctx, scope, file, given.Chains[file])
		if err != nil {
			return err
		}
		secret := newCertificateObject("Secret", scope.Deployment, scope.Namespace, regions.IssuedSecretName(scope.Deployment, file),
			content)
		secret["type"] = string(corev1.SecretTypeTLS)
		secret["metadata"].(map[string]any)["annotations"] = map[string]any{annotationDistributedDigest: chainDigest(given.Chains[file])}
		if err := s.forceApply(ctx, secret); err != nil {
			return err
		}
	}
	return s.PublishCertificates(ctx, scope, given)
}

// readIssuedKeyPair returns the key pair in a cert-manager Secret, provided that it still has the validated chain.
func (s certificateStore) readIssuedKeyPair(ctx context.Context, scope Scope, file, chain string) (map[string]any, error) {
	name := regions.StagingSecretName(scope.Deployment, file)
	secret, err := getObject(ctx, s.connection, "Secret", s.clientset.CoreV1().Secrets, scope.Namespace, name)
	if err != nil {
		return nil, err
	}
	certificate, key := secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey]
	if _, err := tls.X509KeyPair(certificate, key); err != nil || string(certificate) != chain { // err could quote the key
		return nil, fmt.Errorf("the certificate in Secret/%s changed during validation. Re-run the command", name)
	}
	return map[string]any{
		// This identifies the issuer if cert-manager manages this Secret again later.
		caBundleFile:      base64.StdEncoding.EncodeToString(secret.Data[caBundleFile]),
		corev1.TLSCertKey: base64.StdEncoding.EncodeToString(certificate), corev1.TLSPrivateKeyKey: base64.StdEncoding.EncodeToString(key),
	}, nil
}

// annotationCertManagerName names the Certificate of a Secret that cert-manager manages (cert-manager, CertificateNameKey).
const annotationCertManagerName = "cert-manager.io/certificate-name"

// DeleteIssuedSecret deletes a Secret that cert-manager wrote or that quorate copied from one. For any other Secret, or if deletion is
// forbidden, it returns the reason why the Secret remains.
func (s certificateStore) DeleteIssuedSecret(ctx context.Context, scope Scope, name string) (reason string, err error) {
	var secret metav1.PartialObjectMetadata
	err = s.readSecretMetadata(ctx, scope, name, &secret)
	switch {
	case apierrors.IsNotFound(err):
		return "", nil
	case apierrors.IsForbidden(err):
		return "no permission to delete the Secret", nil
	case err != nil:
		return "", err
	case secret.Annotations[annotationCertManagerName] == "" && secret.Annotations[annotationDistributedDigest] == "":
		return "the Secret was written by neither cert-manager nor quorate", nil
	}
	err = s.doRequest(ctx, "delete Secret/"+scope.Namespace+"/"+name, func(ctx context.Context) error {
		return s.clientset.CoreV1().Secrets(scope.Namespace).Delete(ctx, name,
			metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &secret.UID}})
	})
	switch {
	case apierrors.IsNotFound(err):
		return "", nil
	case apierrors.IsForbidden(err):
		return "no permission to delete the Secret", nil
	}
	return "", err
}
