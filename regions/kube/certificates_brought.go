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

// brought returns the certificates that others than quorate keep in this cluster, without their keys; nil if they may not be read.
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

// filledSecret is the name of the Secret that cert-manager fills.
func filledSecret(scope Scope, file string) string {
	if scope.CertificatesHandedOn {
		return regions.FilledName(scope.Deployment, file)
	}
	return regions.IssuedName(scope.Deployment, file)
}

// ofOthers is the part of a Secret that may leave this package.
type ofOthers struct {
	certificates map[string]string // by the name of the file
	badKeys      map[string]string // why a certificate has no key that fits, by its file without the extension
}

// secretOfOthers reads certificates, and whether each has its key. It is empty if there is no Secret, and nil if that may not be read.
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
				found.badKeys[certificate] = "does not match the certificate, or is password-protected" // the cause could quote it
			}
		}
		return err
	})
	switch {
	case apierrors.IsForbidden(err):
		return nil, nil // those who only plan need not see it
	case apierrors.IsNotFound(err):
		return found, nil
	}
	return found, err
}

// BroughtCertificates returns the certificates that others than quorate keep in this cluster.
func (s certificateStore) BroughtCertificates(ctx context.Context, scope Scope) (*regions.CertificatesState, error) {
	found, err := s.brought(ctx, scope)
	if found == nil && err == nil {
		err = errors.New("no permission to read the certificate Secrets")
	}
	return found, err
}

// TellCertificates publishes the certificates that others give the replicas of this cluster. If cert-manager has an issuer
// in each cluster, it is quorate that says which authorities to trust.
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
