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

// listing is what the deployment's namespace has of the resources that matter to a rollout.
type listing struct {
	sets      []*appsv1.StatefulSet
	revisions []*appsv1.ControllerRevision
	pods      []*corev1.Pod
	claims    []*corev1.PersistentVolumeClaim
	seen      map[string]string // resource → resourceVersion up to which it was seen
}

// add sorts an object into its list; objects of other types are ignored.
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

// resource is one kind of object in a namespace, to be listed and watched.
type resource struct {
	name   string // plural, as in Seen
	sample runtime.Object
	list   func(context.Context, metav1.ListOptions) (runtime.Object, error)
	watch  func(context.Context, metav1.ListOptions) (watch.Interface, error)
}

// workloads lists what StatefulSets consist of: themselves, their revisions, pods and claims.
type workloads struct{ *connection }

// resources returns the resources of a listing.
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

// lister forgets the type of a typed client's List. If that fails, it returns no object at all, not an interface around a nil pointer.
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

// list reads every resource at its latest resourceVersion, all at once. The lists are not of one instant: if a StatefulSet came or went
// between them, they are read again, since pods that run on would seem to go with their owner.
func (w workloads) list(ctx context.Context, namespace string) (listing, error) {
	l, err := w.listOnce(ctx, namespace)
	if err != nil || !l.lacksOwner() {
		return l, err
	}
	return w.listOnce(ctx, namespace)
}

// lacksOwner reports whether a pod or a revision that is not being deleted belongs to a StatefulSet that the listing does not have.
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
