package kube

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/regions"
)

// MountedCertificates returns the certificates and keys in the Secret that this cluster's pods mount, or nil if it does not exist. The
// caller must write the keys nowhere but back to that Secret.
func (s certificateStore) MountedCertificates(ctx context.Context, scope Scope) ([]Certificate, error) {
	name := regions.CertificatesName(scope.Deployment)
	secret, err := getObject(ctx, s.connection, "Secret", s.clientset.CoreV1().Secrets, scope.Namespace, name)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []Certificate
	for file, chain := range secret.Data {
		if certificate, ok := strings.CutSuffix(file, ".crt"); ok && file != caBundleFile && len(secret.Data[certificate+".key"]) > 0 {
			out = append(out, Certificate{certificate, chain, secret.Data[certificate+".key"]})
		}
	}
	return out, nil
}
