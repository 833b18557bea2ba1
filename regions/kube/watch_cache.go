package kube

import (
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
)

// watchCache is a reflector's store for one resource. Unlike an informer's store, it tracks the resourceVersion of its content.
type watchCache struct {
	mu       sync.Mutex
	objects  map[string]metav1.Object // by name; treated as immutable
	version  string
	synced   bool
	onChange func()
}

var (
	_ cache.ReflectorStore         = (*watchCache)(nil)
	_ cache.ReflectorBookmarkStore = (*watchCache)(nil)
)

// Add stores an object and its resourceVersion.
func (m *watchCache) Add(object any) error {
	return m.applyEvent(object, func(o metav1.Object) { m.objects[o.GetName()] = o })
}

// Update is the same as Add.
func (m *watchCache) Update(object any) error { return m.Add(object) }

// Delete removes an object. The argument carries the resourceVersion of the deletion.
func (m *watchCache) Delete(object any) error {
	return m.applyEvent(object, func(o metav1.Object) { delete(m.objects, o.GetName()) })
}

func (m *watchCache) applyEvent(object any, change func(metav1.Object)) error {
	accessor, err := meta.Accessor(object)
	if err != nil {
		return err
	}
	m.mu.Lock()
	dropManagedFields(accessor)
	change(accessor)
	m.version = accessor.GetResourceVersion()
	m.mu.Unlock()
	m.onChange()
	return nil
}

// Replace replaces the content with a complete list.
func (m *watchCache) Replace(list []any, version string) error {
	objects := make(map[string]metav1.Object, len(list))
	for _, item := range list {
		accessor, err := meta.Accessor(item)
		if err != nil {
			return err
		}
		dropManagedFields(accessor)
		objects[accessor.GetName()] = accessor
	}
	m.mu.Lock()
	m.objects, m.version, m.synced = objects, version, true
	m.mu.Unlock()
	m.onChange()
	return nil
}

// Resync does nothing.
func (m *watchCache) Resync() error { return nil }

// Bookmark advances the resourceVersion.
func (m *watchCache) Bookmark(version string) error {
	m.mu.Lock()
	m.version = version
	m.mu.Unlock()
	return nil
}

// dropManagedFields saves memory (kubernetes/kubernetes#118454). StatefulSets are exempt, because their managedFields show who owns the
// replicas and the partition.
func dropManagedFields(object metav1.Object) {
	if _, keep := object.(*appsv1.StatefulSet); !keep {
		object.SetManagedFields(nil)
	}
}

// copyInto adds the cached objects to into, and reports whether the cache has synced.
func (m *watchCache) copyInto(name string, into *workloadObjects) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, object := range m.objects {
		into.add(object)
	}
	into.resourceVersions[name] = m.version
	return m.synced
}
