package kube

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// readUserProvidedCerts returns the certificates that quorate does not issue, without their keys, or nil if reading them is forbidden.
func (s certificateStore) readUserProvidedCerts(ctx context.Context, scope Scope) (*regions.CertificatesState, error) {
	if len(scope.CertificatesIssued) == 0 {
		found, err := s.readSecretCertificates(ctx, scope, regions.CertificatesName(scope.Deployment))
		if found == nil || err != nil {
			return nil, err
		}
		state := certStateFromConfigMap(found.certificates)
		state.BadKeys = found.badKeys
		return state, nil
	}
	state := &regions.CertificatesState{Chains: map[string]string{}, BadKeys: map[string]string{}}
	for _, file := range scope.CertificatesIssued {
		found, err := s.readSecretCertificates(ctx, scope, certManagerSecretName(scope, file))
		if found == nil || err != nil {
			return nil, err
		}
		if chain := found.certificates[corev1.TLSCertKey]; chain != "" {
			state.Chains[file] = chain
		}
		if reason := found.badKeys["tls"]; reason != "" {
			state.BadKeys[file] = reason
		}
		state.Trusted += found.certificates[caBundleFile]
	}
	return state, nil
}

func certManagerSecretName(scope Scope, file string) string {
	if scope.CertificatesHandedOn {
		return regions.StagingSecretName(scope.Deployment, file)
	}
	return regions.IssuedSecretName(scope.Deployment, file)
}

// secretCertificates is the non-sensitive part of a TLS Secret, which may leave this package.
type secretCertificates struct {
	certificates map[string]string // by file name
	badKeys      map[string]string // why a certificate has no valid key, by file name without extension
}

// readSecretCertificates reads a Secret's certificates and validates their keys. The result is empty if the Secret does not exist, and
// nil if reading it is forbidden.
func (s certificateStore) readSecretCertificates(ctx context.Context, scope Scope, name string) (*secretCertificates, error) {
	found := &secretCertificates{map[string]string{}, map[string]string{}}
	err := s.doRead(ctx, "get Secret/"+scope.Namespace+"/"+name, func(ctx context.Context) error {
		secret, err := s.clientset.CoreV1().Secrets(scope.Namespace).Get(ctx, name, metav1.GetOptions{})
		for file, content := range secret.Data {
			certificate, ok := strings.CutSuffix(file, ".crt")
			if !ok {
				continue
			}
			found.certificates[file] = string(content)
			if key := secret.Data[certificate+".key"]; file == caBundleFile {
				continue
			} else if len(key) == 0 {
				found.badKeys[certificate] = "is missing"
			} else if _, err := tls.X509KeyPair(content, key); err != nil {
				found.badKeys[certificate] = "does not match the certificate, or is password-protected" // err could quote the key
			}
		}
		return err
	})
	switch {
	case apierrors.IsForbidden(err):
		return nil, nil // planning does not require access to Secrets
	case apierrors.IsNotFound(err):
		return found, nil
	}
	return found, err
}

// UserProvidedCertificates returns the certificates in this cluster that the user or cert-manager provides.
func (s certificateStore) UserProvidedCertificates(ctx context.Context, scope Scope) (*regions.CertificatesState, error) {
	found, err := s.readUserProvidedCerts(ctx, scope)
	if found == nil && err == nil {
		err = errors.New("no permission to read the certificate Secrets")
	}
	return found, err
}

// PublishCertificates writes externally issued certificates to the ConfigMap. With cert-manager, it also writes the CA bundle to the
// Secret, because each cluster may have its own issuer.
func (s certificateStore) PublishCertificates(ctx context.Context, scope Scope, given regions.CertificatesState) error {
	name := regions.CertificatesName(scope.Deployment)
	if len(scope.CertificatesIssued) > 0 {
		content := map[string]any{caBundleFile: base64.StdEncoding.EncodeToString([]byte(given.Trusted))}
		secret := newCertificateObject("Secret", scope.Deployment, scope.Namespace, name, content)
		secret["metadata"].(map[string]any)["annotations"] = map[string]any{annotationDistributedDigest: caBundleDigest(given.Trusted)}
		if err := s.forceApply(ctx, secret); err != nil {
			return err
		}
	}
	return s.applyCertConfigMap(ctx, scope, certStateToConfigMap(given))
}
