package kube

import (
	"context"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// listing holds the objects in the deployment's namespace that are relevant to a rollout.
type listing struct {
	sets      []*appsv1.StatefulSet
	revisions []*appsv1.ControllerRevision
	pods      []*corev1.Pod
	claims    []*corev1.PersistentVolumeClaim
	seen      map[string]string // by plural resource name
}

// add appends an object to the slice for its type, and ignores other types.
func (l *listing) add(object any) {
	switch o := object.(type) {
	case *appsv1.StatefulSet:
		l.sets = append(l.sets, o)
	case *appsv1.ControllerRevision:
		l.revisions = append(l.revisions, o)
	case *corev1.Pod:
		l.pods = append(l.pods, o)
	case *corev1.PersistentVolumeClaim:
		l.claims = append(l.claims, o)
	}
}

// resource lists and watches one resource in a namespace.
type resource struct {
	name   string // plural
	sample runtime.Object
	list   func(context.Context, metav1.ListOptions) (runtime.Object, error)
	watch  func(context.Context, metav1.ListOptions) (watch.Interface, error)
}

// workloads lists StatefulSets, ControllerRevisions, pods and PVCs.
type workloads struct{ *connection }

func (w workloads) resources(namespace string) []resource {
	apps, core := w.clientset.AppsV1(), w.clientset.CoreV1()
	sets, revisions := apps.StatefulSets(namespace), apps.ControllerRevisions(namespace)
	pods, claims := core.Pods(namespace), core.PersistentVolumeClaims(namespace)
	return []resource{
		{"statefulsets", &appsv1.StatefulSet{}, lister(sets.List), sets.Watch},
		{"controllerrevisions", &appsv1.ControllerRevision{}, lister(revisions.List), revisions.Watch},
		{"pods", &corev1.Pod{}, lister(pods.List), pods.Watch},
		{"persistentvolumeclaims", &corev1.PersistentVolumeClaim{}, lister(claims.List), claims.Watch},
	}
}

// lister adapts a typed List function. On errors it returns a nil interface, not a typed nil pointer.
func lister[T runtime.Object](
	list func(context.Context, metav1.ListOptions) (T, error),
) func(context.Context, metav1.ListOptions) (runtime.Object, error) {
	return func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
		out, err := list(ctx, opts)
		if err != nil {
			return nil, err
		}
		return out, nil
	}
}

// list runs consistent lists of all resources concurrently. The lists are not atomic, so it repeats them once if an owner is missing.
// Otherwise orphaned pods could appear to be deleted along with their StatefulSet.
func (w workloads) list(ctx context.Context, namespace string) (listing, error) {
	l, err := w.listOnce(ctx, namespace)
	if err != nil || !l.lacksOwner() {
		return l, err
	}
	return w.listOnce(ctx, namespace)
}

// lacksOwner reports whether a non-terminating pod or revision is owned by a StatefulSet that was not listed.
func (l listing) lacksOwner() bool {
	lacks := func(object metav1.Object) bool {
		owner := metav1.GetControllerOf(object)
		return owner != nil && owner.Kind == "StatefulSet" && owner.APIVersion == appsv1.SchemeGroupVersion.String() &&
			object.GetDeletionTimestamp() == nil &&
			!slices.ContainsFunc(l.sets, func(set *appsv1.StatefulSet) bool { return set.UID == owner.UID })
	}
	return slices.ContainsFunc(l.pods, func(p *corev1.Pod) bool { return lacks(p) }) ||
		slices.ContainsFunc(l.revisions, func(r *appsv1.ControllerRevision) bool { return lacks(r) })
}

func (w workloads) listOnce(ctx context.Context, namespace string) (listing, error) {
	resources := w.resources(namespace)
	parts := make([]listing, len(resources))
	tasks := make([]func() error, len(resources))
	for i, r := range resources {
		tasks[i] = func() error {
			return w.read(ctx, "list "+r.name+" in namespace "+namespace, func(ctx context.Context) error {
				list, err := r.list(ctx, metav1.ListOptions{})
				if err != nil {
					return err
				}
				return parts[i].fill(r.name, list)
			})
		}
	}
	if err := together(tasks...); err != nil {
		return listing{}, err
	}
	all := listing{seen: map[string]string{}}
	for _, part := range parts {
		all.sets = append(all.sets, part.sets...)
		all.revisions = append(all.revisions, part.revisions...)
		all.pods = append(all.pods, part.pods...)
		all.claims = append(all.claims, part.claims...)
		maps.Copy(all.seen, part.seen)
	}
	return all, nil
}

func (l *listing) fill(name string, list runtime.Object) error {
	accessor, err := meta.ListAccessor(list)
	if err != nil {
		return err
	}
	l.seen = map[string]string{name: accessor.GetResourceVersion()}
	return meta.EachListItem(list, func(object runtime.Object) error {
		l.add(object)
		return nil
	})
}
