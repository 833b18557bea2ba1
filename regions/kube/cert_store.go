package kube

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// certGenerationKey exists only in the ConfigMap, and cannot collide with a certificate file.
const certGenerationKey = "generation"

// caBundleFile is the key of the trusted CA bundle in both the Secret and the ConfigMap.
const caBundleFile = "ca.crt"

// annotationCertDigest on the Secret holds a digest of the data of the matching ConfigMap.
const annotationCertDigest = "quorate.dev/certificates"

// Certificate is a certificate chain with its private key.
type Certificate struct {
	File       string // file name without extension
	Chain, Key []byte // PEM
}

// certificateStore stores the replicas' certificates and the CA that issues them.
type certificateStore struct{ objectWriter }

// readCertificateState reads the certificates from the ConfigMap, and checks that the Secrets match. It returns nil if the scope has no
// certificates.
func (s certificateStore) readCertificateState(ctx context.Context, scope Scope) (*regions.CertificatesState, error) {
	if scope.Certificates == CertificatesNone {
		return nil, nil
	}
	public, err := s.readCertConfigMap(ctx, scope)
	if err != nil {
		return &regions.CertificatesState{}, err
	}
	state := certStateFromConfigMap(public)
	if scope.Certificates == CertificatesWithKeys && scope.CertificatesProvided {
		state.Provided, err = s.readUserProvidedCerts(ctx, scope)
	}
	if err != nil || scope.Certificates == CertificatesPublic || scope.CertificatesProvided && len(scope.CertificatesIssued) == 0 {
		return state, err
	}
	if err = s.checkMountedSecret(ctx, scope, certDataDigest(public), state); err == nil && len(scope.CertificatesIssued) > 0 {
		err = s.readCertManagerStatus(ctx, scope, state)
	}
	switch {
	case err != nil:
	case scope.CertificatesHandedOn:
		err = s.checkDistributedSecrets(ctx, scope, state)
	case len(scope.CertificatesIssued) > 0:
		state.RenewsItself = s.findKeyRotatingCACertificate(ctx, scope)
	}
	return state, err
}

func certStateFromConfigMap(public map[string]string) *regions.CertificatesState {
	state := &regions.CertificatesState{Trusted: public[caBundleFile], Chains: map[string]string{}}
	state.Generation, _ = strconv.Atoi(public[certGenerationKey]) // absent for the first generation
	for name, chain := range public {
		if file, ok := strings.CutSuffix(name, ".crt"); ok && name != caBundleFile {
			state.Chains[file] = chain
		}
	}
	return state
}

// readCertConfigMap returns the ConfigMap's data, or nil if it does not exist.
func (s certificateStore) readCertConfigMap(ctx context.Context, scope Scope) (map[string]string, error) {
	name := regions.CertificatesName(scope.Deployment)
	found, err := getObject(ctx, s.connection, "ConfigMap", s.clientset.CoreV1().ConfigMaps, scope.Namespace, name)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return found.Data, nil
}

// PublishedCertificates returns the public certificates of this cluster's replicas, regardless of scope.Certificates.
func (s certificateStore) PublishedCertificates(ctx context.Context, scope Scope) (regions.CertificatesState, error) {
	public, err := s.readCertConfigMap(ctx, scope)
	return *certStateFromConfigMap(public), err
}

// acceptMetadataOnly is the Accept header that requests only an object's metadata.
const acceptMetadataOnly = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"

// checkMountedSecret records in state whether the Secret that the pods mount is missing, differs from the ConfigMap, or was written by
// another tool. It reads only the Secret's metadata.
func (s certificateStore) checkMountedSecret(ctx context.Context, scope Scope, digest string, state *regions.CertificatesState) error {
	name := regions.CertificatesName(scope.Deployment)
	found, err := s.readSecretAnnotation(ctx, scope, name, annotationCertDigest)
	switch {
	case apierrors.IsNotFound(err):
		state.Unmounted, state.IsMissing = "Secret/"+name+" is missing", true
	case apierrors.IsForbidden(err): // planning does not require access to Secrets
		state.Forbidden = true
	case err != nil:
		return err
	case found != digest:
		state.Unmounted = "the certificates in Secret/" + name + " differ from those in ConfigMap/" + name
		state.OfOthers = found == ""
	}
	return nil
}

// readSecretAnnotation returns an annotation of a Secret without reading its data.
func (s certificateStore) readSecretAnnotation(ctx context.Context, scope Scope, name, annotation string) (string, error) {
	var secret metav1.PartialObjectMetadata
	err := s.readSecretMetadata(ctx, scope, name, &secret)
	return secret.Annotations[annotation], err
}

// HasSecret reports whether the Secret exists, without reading its data.
func (s certificateStore) HasSecret(ctx context.Context, scope Scope, name string) (bool, error) {
	err := s.readSecretMetadata(ctx, scope, name, &metav1.PartialObjectMetadata{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

func (s certificateStore) readSecretMetadata(ctx context.Context, scope Scope, name string, into *metav1.PartialObjectMetadata) error {
	return s.doRead(ctx, "get the metadata of Secret/"+scope.Namespace+"/"+name, func(ctx context.Context) error {
		response, err := s.clientset.CoreV1().RESTClient().Get().Namespace(scope.Namespace).Resource("secrets").Name(name).
			SetHeader("Accept", acceptMetadataOnly).DoRaw(ctx)
		if err != nil {
			return err
		}
		return json.Unmarshal(response, into)
	})
}

func certDataDigest(public map[string]string) string {
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(public)) {
		fmt.Fprintf(sum, "%s %d\n%s", name, len(public[name]), public[name])
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// StoreCertificates writes the replicas' certificates to the Secret, and then publishes them without keys in the ConfigMap. If a run is
// interrupted in between, the next run detects the mismatch and reissues them.
func (s certificateStore) StoreCertificates(ctx context.Context, scope Scope, generation int, trusted []byte, issued []Certificate) error {
	state := regions.CertificatesState{Trusted: string(trusted), Generation: generation, Chains: map[string]string{}}
	secretData := map[string]any{caBundleFile: base64.StdEncoding.EncodeToString(trusted)}
	for _, c := range issued {
		state.Chains[c.File] = string(c.Chain)
		secretData[c.File+".crt"] = base64.StdEncoding.EncodeToString(c.Chain)
		secretData[c.File+".key"] = base64.StdEncoding.EncodeToString(c.Key)
	}
	public := certStateToConfigMap(state)
	name := regions.CertificatesName(scope.Deployment)
	secret := newCertificateObject("Secret", scope.Deployment, scope.Namespace, name, secretData)
	secret["metadata"].(map[string]any)["annotations"] = map[string]any{annotationCertDigest: certDataDigest(public)}
	if err := s.forceApply(ctx, secret); err != nil {
		return err
	}
	return s.applyCertConfigMap(ctx, scope, public)
}

func certStateToConfigMap(state regions.CertificatesState) map[string]string {
	public := map[string]string{caBundleFile: state.Trusted}
	if state.Generation > 0 {
		public[certGenerationKey] = strconv.Itoa(state.Generation)
	}
	for file, chain := range state.Chains {
		public[file+".crt"] = chain
	}
	return public
}

func (s certificateStore) applyCertConfigMap(ctx context.Context, scope Scope, public map[string]string) error {
	data := map[string]any{}
	for name, text := range public {
		data[name] = text
	}
	return s.forceApply(ctx, newCertificateObject("ConfigMap", scope.Deployment, scope.Namespace,
		regions.CertificatesName(scope.Deployment), data))
}

// forceApply applies an object that only quorate should manage, overriding conflicting managers such as a backup restore tool.
func (s certificateStore) forceApply(ctx context.Context, object map[string]any) error {
	opts := ApplyOptions{Manager: ManagerQuorate}
	_, err := s.Apply(ctx, object, opts)
	conflict, conflicts := errors.AsType[*FieldConflictError](err)
	if !conflicts {
		return err
	}
	for _, f := range conflict.Fields {
		opts.Force = append(opts.Force, f.Manager)
	}
	_, err = s.Apply(ctx, object, opts)
	return err
}

// ReadCA returns the data of this cluster's CA Secret, or nil if it does not exist.
func (s certificateStore) ReadCA(ctx context.Context, deployment string) (map[string][]byte, error) {
	name := regions.CASecretName(deployment)
	secret, err := getObject(ctx, s.connection, "Secret", s.clientset.CoreV1().Secrets, name, name)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return secret.Data, nil
}

// StoreCA stores a copy of the CA in this cluster.
func (s certificateStore) StoreCA(ctx context.Context, deployment string, content map[string][]byte) error {
	name := regions.CASecretName(deployment)
	namespace := newCertificateObject("Namespace", deployment, "", name, nil)
	if _, err := s.EnsureNamespace(ctx, namespace); err != nil {
		return err
	}
	data := map[string]any{}
	for file, value := range content {
		data[file] = base64.StdEncoding.EncodeToString(value)
	}
	secret := newCertificateObject("Secret", deployment, name, name, data)
	secret["type"] = string(corev1.SecretTypeTLS)
	return s.forceApply(ctx, secret)
}

func newCertificateObject(kind, deployment, namespace, name string, data map[string]any) map[string]any {
	metadata := map[string]any{"name": name, "labels": map[string]any{
		instanceLabel: deployment, componentLabel: "certificates", managedByLabel: ManagerQuorate,
	}}
	if namespace != "" {
		metadata["namespace"] = namespace
	}
	object := map[string]any{"apiVersion": "v1", "kind": kind, "metadata": metadata}
	if data != nil {
		object["data"] = data
	}
	return object
}
