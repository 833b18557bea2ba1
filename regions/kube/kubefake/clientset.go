// Package kubefake is a fake clientset with only the API groups that the tests use. client-go's own has about fifty, which take over a
// minute of CPU time to compile.
package kubefake

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/discovery"
	apidiscoveryfake "k8s.io/client-go/discovery/fake"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	appsfake "k8s.io/client-go/kubernetes/typed/apps/v1/fake"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	coordinationfake "k8s.io/client-go/kubernetes/typed/coordination/v1/fake"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	corefake "k8s.io/client-go/kubernetes/typed/core/v1/fake"
	discoveryclient "k8s.io/client-go/kubernetes/typed/discovery/v1"
	discoveryfake "k8s.io/client-go/kubernetes/typed/discovery/v1/fake"
	storageclient "k8s.io/client-go/kubernetes/typed/storage/v1"
	storagefake "k8s.io/client-go/kubernetes/typed/storage/v1/fake"
	"k8s.io/client-go/testing"
)

// Clientset stores objects in memory, and records its requests. It panics on an API group for which it has no method.
type Clientset struct {
	kubernetes.Interface
	testing.Fake

	tracker testing.ObjectTracker
}

// NewClientset returns a Clientset that contains the objects. It panics if one is invalid.
func NewClientset(objects ...runtime.Object) *Clientset {
	c := &Clientset{tracker: testing.NewFieldManagedObjectTracker(scheme.Scheme, scheme.Codecs.UniversalDecoder(),
		applyconfigurations.NewTypeConverter(scheme.Scheme))}
	for _, object := range objects {
		if err := c.tracker.Add(object); err != nil {
			panic(err)
		}
	}
	c.AddReactor("*", "*", testing.ObjectReaction(c.tracker))
	c.AddWatchReactor("*", func(action testing.Action) (bool, watch.Interface, error) {
		var options metav1.ListOptions
		if request, ok := action.(testing.WatchActionImpl); ok {
			options = request.ListOptions
		}
		stream, err := c.tracker.Watch(action.GetResource(), action.GetNamespace(), options)
		return true, stream, err
	})
	return c
}

// Tracker returns the stored objects.
func (c *Clientset) Tracker() testing.ObjectTracker { return c.tracker }

// IsWatchListSemanticsUnSupported makes reflectors list before they watch, because the tracker sends no initial events.
func (c *Clientset) IsWatchListSemanticsUnSupported() bool { return true }

// Discovery implements [kubernetes.Interface].
func (c *Clientset) Discovery() discovery.DiscoveryInterfaces {
	return &apidiscoveryfake.FakeDiscovery{Fake: &c.Fake}
}

// CoordinationV1 implements [kubernetes.Interface].
func (c *Clientset) CoordinationV1() coordinationclient.CoordinationV1Interface {
	return &coordinationfake.FakeCoordinationV1{Fake: &c.Fake}
}

// CoreV1 implements [kubernetes.Interface].
func (c *Clientset) CoreV1() coreclient.CoreV1Interface {
	return &corefake.FakeCoreV1{Fake: &c.Fake}
}

// DiscoveryV1 implements [kubernetes.Interface].
func (c *Clientset) DiscoveryV1() discoveryclient.DiscoveryV1Interface {
	return &discoveryfake.FakeDiscoveryV1{Fake: &c.Fake}
}

// StorageV1 implements [kubernetes.Interface].
func (c *Clientset) StorageV1() storageclient.StorageV1Interface {
	return &storagefake.FakeStorageV1{Fake: &c.Fake}
}

// AppsV1 implements [kubernetes.Interface].
func (c *Clientset) AppsV1() appsclient.AppsV1Interface {
	return &appsfake.FakeAppsV1{Fake: &c.Fake}
}
