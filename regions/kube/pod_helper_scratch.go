package kube

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// scratchLabel marks a scratch namespace. Its value is the name of the deployment whose snapshot is verified there.
const scratchLabel = "quorate.dev/backup-verify"

// annotationScratchToken holds Scratch.Token.
const annotationScratchToken = "quorate.dev/scratch-token" //nolint:gosec // not a credential

// Scratch is a temporary namespace with one PVC, which has the namespace's name.
type Scratch struct {
	Name string
	// Namespace, if set, is an existing namespace that is used instead. The PVC then has the label and the token.
	Namespace string
	// Token is a random value that identifies the namespace even if the response to its creation is lost.
	Token string
	// WasEmpty must be set once the volume has been seen without data. Until then, a PV that is older than the PVC is never deleted.
	WasEmpty bool
	// ConfigMaps are created in the namespace.
	ConfigMaps []corev1.ConfigMap
	// SecretCopies names the copies of the deployment's Secrets that are created in Namespace, by the name of the original.
	SecretCopies map[string]string
	// Volume is the name of the PV, once it is known. Provisioned is set if the PV was created for this PVC, and Remains if it will
	// outlive the namespace.
	Volume               string
	Provisioned, Remains bool

	pvc *corev1.PersistentVolumeClaim // as last seen
}

// NamespaceName returns the namespace of the PVC.
func (s *Scratch) NamespaceName() string { return cmp.Or(s.Namespace, s.Name) }

// Owner returns the reference that makes an object go with the PVC. CreateScratch must have succeeded.
func (s *Scratch) Owner() []metav1.OwnerReference {
	return []metav1.OwnerReference{{APIVersion: "v1", Kind: "PersistentVolumeClaim", Name: s.Name, UID: s.pvc.UID, Controller: new(true)}}
}

// CreateScratch creates the namespace with the Pod Security labels of the deployment's namespace, copies the named Secrets that
// exist, and creates the PVC from a volumeClaimTemplate. Call DeleteScratch even if it fails.
func (h helperPodClient) CreateScratch(
	ctx context.Context, scope Scope, s *Scratch, template corev1.PersistentVolumeClaim, secrets []corev1.LocalObjectReference,
) error {
	if s.Namespace == "" {
		if err := h.createScratchNamespace(ctx, scope, scratchLabel, s.Name, s.Token); err != nil {
			return err
		}
		for _, ref := range secrets {
			if err := h.copySecret(ctx, scope.Namespace, ref.Name, metav1.ObjectMeta{Namespace: s.Name, Name: ref.Name}); err != nil {
				return err
			}
		}
	}
	if err := h.createScratchPVC(ctx, scope, s, template); err != nil {
		return err
	}
	for from, to := range s.SecretCopies {
		err := h.copySecret(ctx, scope.Namespace, from, metav1.ObjectMeta{Namespace: s.Namespace, Name: to, OwnerReferences: s.Owner()})
		if err != nil {
			return err
		}
	}
	for _, c := range s.ConfigMaps {
		c.ObjectMeta = metav1.ObjectMeta{Namespace: s.NamespaceName(), Name: c.Name, OwnerReferences: s.Owner()}
		err := h.doRequest(ctx, "create ConfigMap/"+c.Namespace+"/"+c.Name, func(ctx context.Context) error {
			_, err := h.clientset.CoreV1().ConfigMaps(c.Namespace).Create(ctx, &c, metav1.CreateOptions{FieldManager: ManagerQuorate})
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (h helperPodClient) createScratchPVC(ctx context.Context, scope Scope, s *Scratch, template corev1.PersistentVolumeClaim) error {
	pvc := &corev1.PersistentVolumeClaim{Spec: template.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: s.NamespaceName(), Name: s.Name, Labels: map[string]string{scratchLabel: scope.Deployment},
		Annotations: map[string]string{annotationScratchToken: s.Token},
	}}
	maps.Copy(pvc.Annotations, template.Annotations)
	pvc.Spec.VolumeName, pvc.Spec.DataSource, pvc.Spec.DataSourceRef = "", nil, nil // the volume must be a new, empty one
	return h.doRequest(ctx, "create "+pvcObjectRef(pvc.Namespace, pvc.Name).String(), func(ctx context.Context) error {
		created, err := h.clientset.CoreV1().PersistentVolumeClaims(pvc.Namespace).Create(ctx, pvc,
			metav1.CreateOptions{FieldManager: ManagerQuorate})
		if err == nil {
			s.pvc = created
		}
		return err
	})
}

// scratchAnchor returns the namespace or the PVC whose deletion removes everything else, or nil.
func (h helperPodClient) scratchAnchor(ctx context.Context, s *Scratch) (*metav1.ObjectMeta, error) {
	if s.Namespace != "" {
		pvc, err := volumeRetainer(h).getPVC(ctx, s.Namespace, s.Name)
		if pvc == nil {
			return nil, err
		}
		return &pvc.ObjectMeta, err
	}
	namespace, err := h.getNamespaceIfExists(ctx, s.Name)
	if namespace == nil {
		return nil, err
	}
	return &namespace.ObjectMeta, err
}

// AdoptScratch reports whether another process has created s for the deployment, and sets its Token so that DeleteScratch deletes it.
func (h helperPodClient) AdoptScratch(ctx context.Context, scope Scope, s *Scratch) (bool, error) {
	anchor, err := h.scratchAnchor(ctx, s)
	if anchor == nil || anchor.Labels[scratchLabel] != scope.Deployment || anchor.Annotations[annotationScratchToken] == "" {
		return false, err
	}
	s.Token = anchor.Annotations[annotationScratchToken]
	return true, nil
}

// createScratchNamespace fails if the namespace exists. It copies the Pod Security labels of the deployment's namespace, and sets label to
// the deployment's name.
func (h helperPodClient) createScratchNamespace(ctx context.Context, scope Scope, label, name, token string) error {
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
		Name: name, Labels: map[string]string{label: scope.Deployment}, Annotations: map[string]string{annotationScratchToken: token},
	}}
	original, err := h.getNamespaceIfExists(ctx, scope.Namespace)
	if err != nil {
		return err
	}
	if original != nil {
		for key, value := range original.Labels {
			if strings.HasPrefix(key, "pod-security.kubernetes.io/") {
				namespace.Labels[key] = value
			}
		}
	}
	return h.doRequest(ctx, "create namespace "+name, func(ctx context.Context) error {
		_, err := h.clientset.CoreV1().Namespaces().Create(ctx, namespace, metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
}

func (h helperPodClient) getNamespaceIfExists(ctx context.Context, name string) (namespace *corev1.Namespace, err error) {
	err = h.doRead(ctx, "get namespace "+name, func(ctx context.Context) (err error) {
		namespace, err = h.clientset.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
		return err
	})
	return nilIfNotFound(namespace, err)
}

// copySecret ignores a missing Secret, as the kubelet does for image pulls.
func (h helperPodClient) copySecret(ctx context.Context, from, name string, to metav1.ObjectMeta) error {
	secret, err := nilIfNotFound(getObject(ctx, h.connection, "Secret", h.clientset.CoreV1().Secrets, from, name))
	if err != nil || secret == nil {
		return err
	}
	copied := &corev1.Secret{ObjectMeta: to, Type: secret.Type, Data: secret.Data}
	return h.doRequest(ctx, "create Secret/"+to.Namespace+"/"+to.Name, func(ctx context.Context) error {
		_, err := h.clientset.CoreV1().Secrets(to.Namespace).Create(ctx, copied, metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
}

// SetScratchReclaimPolicy makes the deletion of the namespace delete a PV that was provisioned for it, and spare a PV that may hold other
// data. It updates the fields of s, and reports whether the PV exists. It returns ErrObjectChanged if it must be repeated.
func (h helperPodClient) SetScratchReclaimPolicy(ctx context.Context, s *Scratch) (exists bool, err error) {
	volumes := volumeRetainer(h)
	pvc, err := volumes.getPVC(ctx, s.NamespaceName(), s.Name)
	if pvc != nil && (s.pvc == nil || s.pvc.UID == pvc.UID) {
		s.pvc = pvc
	}
	if err != nil || s.pvc == nil {
		return false, err
	}
	name := s.pvc.Spec.VolumeName
	if name == "" {
		name = "pvc-" + string(s.pvc.UID) // provisioning may have started, and usually gives this name
	}
	pv, err := volumes.getPV(ctx, name)
	if err != nil || pv == nil || pv.Spec.ClaimRef == nil || pv.Spec.ClaimRef.UID != s.pvc.UID {
		return false, err
	}
	policy := s.reclaimPolicyFor(pv)
	s.Volume, s.Provisioned, s.Remains = pv.Name, isProvisionedFor(pv, s.pvc.UID), policy != corev1.PersistentVolumeReclaimDelete
	if policy != pv.Spec.PersistentVolumeReclaimPolicy {
		_, err = volumes.patchPVIfUnchanged(ctx, pv, mergePatch{}, mergePatch{reclaimPolicyField: policy})
	}
	return true, err
}

// isProvisionedFor relies on provisioners naming a PV after the UID of its PVC. No older PV can have such a name.
func isProvisionedFor(pv *corev1.PersistentVolume, pvc types.UID) bool {
	return pvc != "" && strings.Contains(pv.Name, string(pvc))
}

func (s *Scratch) reclaimPolicyFor(pv *corev1.PersistentVolume) corev1.PersistentVolumeReclaimPolicy {
	switch {
	case isProvisionedFor(pv, s.pvc.UID):
		return corev1.PersistentVolumeReclaimDelete
	case !s.WasEmpty && pv.CreationTimestamp.Before(&s.pvc.CreationTimestamp):
		return corev1.PersistentVolumeReclaimRetain
	}
	return pv.Spec.PersistentVolumeReclaimPolicy
}

// DeleteScratch deletes the namespace or the PVC, if it has the token, together with a PV that was provisioned for it. It returns the
// object that still exists, or "". Repeat it until then.
func (h helperPodClient) DeleteScratch(ctx context.Context, s *Scratch) (remaining string, err error) {
	anchor, err := h.scratchAnchor(ctx, s)
	if err != nil || anchor != nil && anchor.Annotations[annotationScratchToken] != s.Token {
		return "", err
	}
	hasVolume, err := h.SetScratchReclaimPolicy(ctx, s)
	switch {
	case errors.Is(err, ErrObjectChanged):
		return "PV " + s.Volume, nil
	case err != nil:
		return "", err
	case anchor == nil && hasVolume && !s.Remains:
		return "PV " + s.Volume, nil
	case anchor == nil:
		return "", nil
	case anchor.DeletionTimestamp != nil:
	case s.Namespace == "":
		err = h.deleteNamespaceByUID(ctx, &corev1.Namespace{ObjectMeta: *anchor})
	default: // in the foreground, because the PVC outlives its pod
		err = ignoreNotFound(h.doWithRetry(ctx, "delete "+s.String(), func(ctx context.Context) error {
			return h.clientset.CoreV1().PersistentVolumeClaims(s.Namespace).Delete(ctx, s.Name, metav1.DeleteOptions{
				Preconditions: metav1.NewUIDPreconditions(string(anchor.UID)), PropagationPolicy: new(metav1.DeletePropagationForeground),
			})
		}))
	}
	return s.String(), err
}

// String names the object to delete, as kubectl's arguments do.
func (s *Scratch) String() string {
	if s.Namespace != "" {
		return "pvc " + s.Name + " --namespace " + s.Namespace
	}
	return "namespace " + s.Name
}

func (h helperPodClient) deleteNamespaceByUID(ctx context.Context, namespace *corev1.Namespace) error {
	err := h.doWithRetry(ctx, "delete namespace "+namespace.Name, func(ctx context.Context) error {
		return h.clientset.CoreV1().Namespaces().Delete(ctx, namespace.Name,
			metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(namespace.UID))})
	})
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) { // it is gone, or another namespace has its name
		return nil
	}
	return err
}

// ListScratchNamespaces returns the scratch namespaces of a deployment.
func (h helperPodClient) ListScratchNamespaces(ctx context.Context, deployment string) ([]corev1.Namespace, error) {
	return h.listNamespacesByLabel(ctx, scratchLabel+"="+deployment)
}

func (h helperPodClient) listNamespacesByLabel(ctx context.Context, selector string) (namespaces []corev1.Namespace, err error) {
	err = h.doRead(ctx, "list namespaces", func(ctx context.Context) error {
		list, err := h.clientset.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: selector})
		if err == nil {
			namespaces = list.Items
		}
		return err
	})
	return namespaces, err
}
