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

// brought returns the certificates that quorate does not issue, without their keys, or nil if reading them is forbidden.
func (s certificateStore) brought(ctx context.Context, scope Scope) (*regions.CertificatesState, error) {
	if len(scope.CertificatesIssued) == 0 {
		found, err := s.secretOfOthers(ctx, scope, regions.CertificatesName(scope.Deployment))
		if found == nil || err != nil {
			return nil, err
		}
		state := told(found.certificates)
		state.BadKeys = found.badKeys
		return state, nil
	}
	state := &regions.CertificatesState{Chains: map[string]string{}, BadKeys: map[string]string{}}
	for _, file := range scope.CertificatesIssued {
		found, err := s.secretOfOthers(ctx, scope, filledSecret(scope, file))
		if found == nil || err != nil {
			return nil, err
		}
		if chain := found.certificates[corev1.TLSCertKey]; chain != "" {
			state.Chains[file] = chain
		}
		if why := found.badKeys["tls"]; why != "" {
			state.BadKeys[file] = why
		}
		state.Trusted += found.certificates[trustedFile]
	}
	return state, nil
}

func filledSecret(scope Scope, file string) string {
	if scope.CertificatesHandedOn {
		return regions.FilledName(scope.Deployment, file)
	}
	return regions.IssuedName(scope.Deployment, file)
}

// ofOthers is the non-sensitive part of a TLS Secret, which may leave this package.
type ofOthers struct {
	certificates map[string]string // by file name
	badKeys      map[string]string // why a certificate has no valid key, by file name without extension
}

// secretOfOthers reads a Secret's certificates and validates their keys. The result is empty if the Secret does not exist, and nil if
// reading it is forbidden.
func (s certificateStore) secretOfOthers(ctx context.Context, scope Scope, name string) (*ofOthers, error) {
	found := &ofOthers{map[string]string{}, map[string]string{}}
	err := s.read(ctx, "get Secret/"+scope.Namespace+"/"+name, func(ctx context.Context) error {
		secret, err := s.clientset.CoreV1().Secrets(scope.Namespace).Get(ctx, name, metav1.GetOptions{})
		for file, content := range secret.Data {
			certificate, ok := strings.CutSuffix(file, ".crt")
			if !ok {
				continue
			}
			found.certificates[file] = string(content)
			if key := secret.Data[certificate+".key"]; file == trustedFile {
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

// BroughtCertificates returns the certificates in this cluster that the user or cert-manager provides.
func (s certificateStore) BroughtCertificates(ctx context.Context, scope Scope) (*regions.CertificatesState, error) {
	found, err := s.brought(ctx, scope)
	if found == nil && err == nil {
		err = errors.New("no permission to read the certificate Secrets")
	}
	return found, err
}

// TellCertificates writes externally issued certificates to the ConfigMap. With cert-manager, it also writes the CA bundle to the Secret,
// because each cluster may have its own issuer.
func (s certificateStore) TellCertificates(ctx context.Context, scope Scope, given regions.CertificatesState) error {
	name := regions.CertificatesName(scope.Deployment)
	if len(scope.CertificatesIssued) > 0 {
		content := map[string]any{trustedFile: base64.StdEncoding.EncodeToString([]byte(given.Trusted))}
		secret := certificateObject("Secret", scope.Deployment, scope.Namespace, name, content)
		secret["metadata"].(map[string]any)["annotations"] = map[string]any{handedAnnotation: trustDigest(given.Trusted)}
		if err := s.keep(ctx, secret); err != nil {
			return err
		}
	}
	return s.tell(ctx, scope, telling(given))
}
