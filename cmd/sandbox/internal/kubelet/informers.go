package kubelet

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
)

// informerSet holds the informers of one cluster. client-go's SharedInformerFactory would add over 120 packages to the build of the demo,
// because it imports the informers and listers of every API group.
type informerSet struct {
	pods, nodes, pvcs, pvs, services, secrets cache.SharedIndexInformer

	client  kubernetes.Interface
	resync  time.Duration
	all     []cache.SharedIndexInformer
	running sync.WaitGroup
}

func newInformerSet(client kubernetes.Interface, resync time.Duration) *informerSet {
	s, core := &informerSet{client: client, resync: resync}, client.CoreV1()
	s.pods = addInformer(s, &corev1.Pod{}, core.Pods(metav1.NamespaceAll))
	s.nodes = addInformer(s, &corev1.Node{}, core.Nodes())
	s.pvcs = addInformer(s, &corev1.PersistentVolumeClaim{}, core.PersistentVolumeClaims(metav1.NamespaceAll))
	s.pvs = addInformer(s, &corev1.PersistentVolume{}, core.PersistentVolumes())
	s.services = addInformer(s, &corev1.Service{}, core.Services(metav1.NamespaceAll)) // to route queries to in-cluster DNS servers
	s.secrets = addInformer(s, &corev1.Secret{}, core.Secrets(metav1.NamespaceAll))
	return s
}

// addNetworkPolicies must be called before start.
func (s *informerSet) addNetworkPolicies() cache.SharedIndexInformer {
	return addInformer(s, &networkingv1.NetworkPolicy{}, s.client.NetworkingV1().NetworkPolicies(metav1.NamespaceAll))
}

type resourceClient[List runtime.Object] interface {
	List(ctx context.Context, options metav1.ListOptions) (List, error)
	Watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error)
}

func addInformer[List runtime.Object](s *informerSet, example runtime.Object, resource resourceClient[List]) cache.SharedIndexInformer {
	source := cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			return resource.List(ctx, options)
		},
		WatchFuncWithContext: resource.Watch,
	}, s.client)
	informer := cache.NewSharedIndexInformer(source, example, s.resync, cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc})
	s.all = append(s.all, informer)
	return informer
}

// start runs the informers until ctx is done. Wait on running for them to stop.
func (s *informerSet) start(ctx context.Context) {
	for _, informer := range s.all {
		s.running.Go(func() { informer.RunWithContext(ctx) })
	}
}
