package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// localStorageClass has local volumes, to which the kubelet applies fsGroup as it does to cloud disks. It does not do so for hostPath
// volumes.
const localStorageClass = "disks"

// createLocalPV creates a PV of localStorageClass. Its path is in the sandbox's directory, which every node mounts at the same location.
func (d *etcdDeployment) createLocalPV(cluster string, number int) {
	d.t.Helper()
	name := fmt.Sprintf("disk-%s-%d", d.settings.Name, number)
	if err := os.MkdirAll(filepath.Join(filepath.Dir(d.sandbox.kubeconfig), "volumes", cluster, name), 0o750); err != nil {
		d.t.Fatal(err)
	}
	client, bindingMode := d.sandbox.clients[cluster], storagev1.VolumeBindingWaitForFirstConsumer
	class := &storagev1.StorageClass{
		ObjectMeta: metav1.ObjectMeta{Name: localStorageClass}, Provisioner: "kubernetes.io/no-provisioner",
		VolumeBindingMode: &bindingMode,
	}
	if _, err := client.StorageV1().StorageClasses().Create(d.t.Context(), class, metav1.CreateOptions{}); err != nil &&
		!apierrors.IsAlreadyExists(err) {
		d.t.Fatal(err)
	}
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PersistentVolumeSpec{
		Capacity:    corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")},
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: localStorageClass,
		PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: "/tmp/hostpath_pv/" + name}},
		NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpExists}},
		}}}},
	}}
	if _, err := client.CoreV1().PersistentVolumes().Create(d.t.Context(), volume, metav1.CreateOptions{}); err != nil {
		d.t.Fatal(err)
	}
}

// checkMigrationToNonRoot enforces the restricted Pod Security level, and checks that change is refused without podSecurity: restricted.
// With it, the members must run as non-root and keep their data.
func (d *etcdDeployment) checkMigrationToNonRoot(change func(*topologySettings)) {
	d.t.Helper()
	if r := d.etcdctl("eu1", "put", "/written-by", "root"); r.Code != 0 {
		d.t.Fatal(r.Stderr)
	}
	for _, cluster := range clusterNames {
		label := []byte(`{"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"restricted"}}}`)
		if _, err := d.sandbox.clients[cluster].CoreV1().Namespaces().Patch(d.t.Context(), d.settings.Name, types.MergePatchType, label,
			metav1.PatchOptions{}); err != nil {
			d.t.Fatal(err)
		}
	}
	d.writeTopology(change)
	if r := d.expectExit(12, "apply", "--auto-approve"); !strings.Contains(r.Stdout+r.Stderr, "pods-refused") {
		d.t.Errorf("refused for another reason:\n%s%s", r.Stdout, r.Stderr)
	}
	d.writeTopology(func(s *topologySettings) { s.PodSecurity = "restricted" })
	d.mustApply()
	for _, cluster := range clusterNames {
		pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.firstPodName(), metav1.GetOptions{})
		if err != nil {
			d.t.Fatal(err)
		}
		if user := pod.Status.ContainerStatuses[0].User; user == nil || user.Linux == nil || user.Linux.UID != 1000 {
			d.t.Errorf("%s: the database does not run as user 1000: %v", cluster, user)
		}
		if r := d.etcdctl(cluster, "get", "--consistency=s", "--print-value-only", "/written-by"); strings.TrimSpace(r.Stdout) != "root" {
			d.t.Errorf("%s: the previously written value is %q %s", cluster, r.Stdout, r.Stderr)
		}
	}
}
