package kube

import (
	"cmp"
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"quorate.dev/quorate/regions"
)

const certManagerGroup = "cert-manager.io"

func certManagerResource(resource string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: certManagerGroup, Version: "v1", Resource: resource}
}

// readCertManagerStatus records in state the issuance status of each Certificate. It reads no keys.
func (s certificateStore) readCertManagerStatus(ctx context.Context, scope Scope, state *regions.CertificatesState) error {
	issuing := map[string]string{}
	state.Renewed = map[string]time.Time{}
	for _, file := range scope.CertificatesIssued {
		name := regions.IssuedSecretName(scope.Deployment, file)
		var certificate *unstructured.Unstructured
		err := s.doRead(ctx, "get Certificate/"+scope.Namespace+"/"+name, func(ctx context.Context) (err error) {
			certificate, err = s.dynamic.Resource(certManagerResource("certificates")).Namespace(scope.Namespace).Get(ctx, name,
				metav1.GetOptions{})
			return err
		})
		switch {
		case apierrors.IsNotFound(err):
			issuing[file] = "the Certificate does not exist yet"
			continue
		case apierrors.IsForbidden(err): // fall back to the contents of the Secrets
			return nil
		case err != nil:
			return err
		}
		if reason := certificateNotReadyReason(certificate); reason != "" {
			issuing[file] = reason
		}
		since, _, _ := unstructured.NestedString(certificate.Object, "status", "notBefore")
		if at, err := time.Parse(time.RFC3339, since); err == nil {
			state.Renewed[file] = at
		}
	}
	if state.Provided != nil {
		state.Provided.Issuing = issuing
	}
	return nil
}

// certificateNotReadyReason returns why the current generation of a Certificate is not ready, or "" if it is (cert-manager,
// pkg/apis/certmanager/v1, CertificateConditionReady).
func certificateNotReadyReason(certificate *unstructured.Unstructured) string {
	conditions, _, _ := unstructured.NestedSlice(certificate.Object, "status", "conditions")
	for _, c := range conditions {
		condition, _ := c.(map[string]any)
		if condition["type"] != "Ready" {
			continue
		}
		observedGeneration, _ := condition["observedGeneration"].(int64)
		switch message, _ := condition["message"].(string); {
		case observedGeneration != 0 && observedGeneration < certificate.GetGeneration():
			return "cert-manager has not observed the latest change to the Certificate yet"
		case condition["status"] != string(metav1.ConditionTrue):
			return message
		}
		return ""
	}
	return "cert-manager has not processed the Certificate yet"
}

// defaultClusterIssuerNamespace is the default of cert-manager's --cluster-resource-namespace, which holds the Secrets of ClusterIssuers.
const defaultClusterIssuerNamespace = "cert-manager"

// findKeyRotatingCACertificate returns the Certificate through which cert-manager renews the issuer's CA with a new key, as it does by
// default. It returns "" if there is none or on errors, because only a warning depends on it.
func (s certificateStore) findKeyRotatingCACertificate(ctx context.Context, scope Scope) string {
	resource, namespace := "issuers", scope.Namespace
	switch issuer := scope.CertificatesIssuer; {
	case issuer.Group != "" && issuer.Group != certManagerGroup:
		return ""
	case issuer.Kind == "ClusterIssuer":
		resource, namespace = "clusterissuers", ""
	}
	issuer, err := s.dynamic.Resource(certManagerResource(resource)).Namespace(namespace).Get(ctx, scope.CertificatesIssuer.Name,
		metav1.GetOptions{})
	if err != nil {
		return ""
	}
	secret, _, _ := unstructured.NestedString(issuer.Object, "spec", "ca", "secretName")
	namespace = cmp.Or(namespace, defaultClusterIssuerNamespace)
	certificates, err := s.dynamic.Resource(certManagerResource("certificates")).Namespace(namespace).List(ctx, metav1.ListOptions{})
	if secret == "" || err != nil {
		return ""
	}
	for _, c := range certificates.Items {
		secretName, _, _ := unstructured.NestedString(c.Object, "spec", "secretName")
		policy, _, _ := unstructured.NestedString(c.Object, "spec", "privateKey", "rotationPolicy")
		if secretName == secret && policy != "Never" {
			return namespace + "/" + c.GetName()
		}
	}
	return ""
}
