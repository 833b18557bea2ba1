package kubelet

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/workqueue"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

const (
	workers       = 4
	probeEvery    = 300 * time.Millisecond
	probeTimeout  = 2 * time.Second
	probeFailures = 3 // consecutive failures that stop the watches
	resync        = 30 * time.Second
)

// session watches one cluster. When the API server becomes unreachable, it stops its informers. It creates new ones as soon as the server
// is back, which avoids their long backoff.
type session struct {
	player  *Player
	cluster state.Cluster

	mu sync.RWMutex
	objects
	network *network // nil if NetworkPolicies are not enforced
}

// objects reads the cluster's cached objects. It is the zero value while the cluster is not watched.
type objects struct {
	pods     corelisters.PodLister
	secrets  corelisters.SecretLister
	services corelisters.ServiceLister
}

func newSession(player *Player, cluster state.Cluster) *session {
	return &session{player: player, cluster: cluster}
}

// run watches the cluster until ctx is done.
func (s *session) run(ctx context.Context) {
	log := s.player.log.With("cluster", s.cluster.Name)
	for ctx.Err() == nil {
		client, err := s.connect(ctx)
		if err != nil {
			if ctx.Err() == nil {
				log.Error("cannot connect", "err", err)
			}
			return
		}
		log.Info("watching")
		if err := s.watch(ctx, client); err != nil && ctx.Err() == nil {
			log.Info("no longer watching", "why", err)
		}
	}
}

// connect waits until the API server is ready, and returns a client.
func (s *session) connect(ctx context.Context) (*kubernetes.Clientset, error) {
	loading := &clientcmd.ClientConfigLoadingRules{ExplicitPath: s.player.dir.Kubeconfig()}
	overrides := &clientcmd.ConfigOverrides{CurrentContext: s.cluster.Name}
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(loading, overrides).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("read the credentials of cluster %s: %w", s.cluster.Name, err)
	}
	config.QPS = -1
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("connect to cluster %s: %w", s.cluster.Name, err)
	}
	return client, wait.PollUntilContextCancel(ctx, probeEvery, true, func(ctx context.Context) (bool, error) {
		return probe(ctx, client, "/readyz") == nil, nil
	})
}

func probe(ctx context.Context, client kubernetes.Interface, path string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return client.Discovery().RESTClient().Get().AbsPath(path).Do(ctx).Error()
}

// watch simulates the cluster's nodes until the API server is unreachable or ctx is done, and returns the cause.
func (s *session) watch(ctx context.Context, client kubernetes.Interface) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	factory := informers.NewSharedInformerFactory(client, resync)
	work := newWork(s, client, factory)
	defer work.shutDown()
	var enforced *network
	if s.player.policies {
		enforced = work.watchPolicies()
	}
	factory.StartWithContext(ctx)
	if err := work.sync(ctx); err != nil {
		return err
	}
	core := factory.Core().V1()
	s.watched(objects{core.Pods().Lister(), core.Secrets().Lister(), core.Services().Lister()})
	s.mu.Lock()
	s.network = enforced
	s.mu.Unlock()
	s.player.serve(s.cluster.Name, func(key string) { work.podQueue.Add(key) })
	defer s.player.serve(s.cluster.Name, nil)
	defer s.watched(objects{})
	work.start(ctx)
	failures := 0
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		// Polling /readyz three times a second would account for a quarter of an idle cluster's load.
		err := probe(ctx, client, "/livez/ping")
		if err == nil {
			failures = 0
			return
		}
		if failures++; failures >= probeFailures {
			cancel(fmt.Errorf("the API server is unreachable: %w", err))
		}
	}, probeEvery)
	err := context.Cause(ctx)
	factory.Shutdown()
	return err
}

func (s *session) watched(found objects) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects = found
}

func (s *session) pod(namespace, name string) (*corev1.Pod, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.pods == nil {
		return nil, fmt.Errorf("the simulator is not connected to cluster %s", s.cluster.Name)
	}
	return s.pods.Pods(namespace).Get(name)
}

// work syncs the nodes, pods, PVCs and PVs of one cluster, each kind from its own work queue.
type work struct {
	session     *session
	client      kubernetes.Interface
	factory     informers.SharedInformerFactory
	podLister   corelisters.PodLister
	nodeLister  corelisters.NodeLister
	claimLister corelisters.PersistentVolumeClaimLister
	podQueue    workqueue.TypedRateLimitingInterface[string]
	claimQueue  workqueue.TypedRateLimitingInterface[string]
	volumeQueue workqueue.TypedRateLimitingInterface[string]
	nodeQueue   workqueue.TypedRateLimitingInterface[string]

	resizeBackoffs sync.Map // PVC UID → resizeBackoff
}

func newQueue() workqueue.TypedRateLimitingInterface[string] {
	return workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[string](10*time.Millisecond,
		2*time.Second))
}

// newWork creates the work queues and connects them to the informers.
func newWork(s *session, client kubernetes.Interface, factory informers.SharedInformerFactory) *work {
	core := factory.Core().V1()
	w := &work{
		session: s, client: client, factory: factory,
		podLister: core.Pods().Lister(), nodeLister: core.Nodes().Lister(), claimLister: core.PersistentVolumeClaims().Lister(),
		podQueue: newQueue(), claimQueue: newQueue(), volumeQueue: newQueue(), nodeQueue: newQueue(),
	}
	w.enqueue(core.Pods().Informer(), w.podQueue, func(object any) {
		if pod, ok := object.(*corev1.Pod); ok {
			s.player.gone(pod.UID)
		}
	})
	// Services are needed to route queries to in-cluster DNS servers.
	_ = core.Services().Informer()
	_, _ = core.Secrets().Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{ // Fails only on a stopped informer.
		AddFunc: w.bringSecret, UpdateFunc: func(_, object any) { w.bringSecret(object) },
	})
	w.enqueue(core.PersistentVolumeClaims().Informer(), w.claimQueue, func(any) { w.retain() })
	w.enqueue(core.PersistentVolumes().Informer(), w.volumeQueue, func(any) { w.retain() })
	w.enqueue(core.Nodes().Informer(), w.nodeQueue, func(any) {})
	return w
}

// enqueue enqueues added and updated objects, and calls onDelete for deleted ones.
func (w *work) enqueue(informer cache.SharedIndexInformer, queue workqueue.TypedRateLimitingInterface[string], gone func(any)) {
	add := func(object any) {
		if key, err := cache.MetaNamespaceKeyFunc(object); err == nil {
			queue.Add(key)
		}
	}
	_, _ = informer.AddEventHandler(cache.ResourceEventHandlerFuncs{ // Fails only on a stopped informer.
		AddFunc:    add,
		UpdateFunc: func(_, object any) { add(object) },
		DeleteFunc: func(object any) {
			if unknown, ok := object.(cache.DeletedFinalStateUnknown); ok {
				object = unknown.Obj
			}
			gone(object)
		},
	})
}

// sync waits for the initial lists, then prunes objects that were deleted while the cluster was not watched.
func (w *work) sync(ctx context.Context) error {
	for kind, synced := range w.factory.WaitForCacheSync(ctx.Done()) {
		if !synced {
			return fmt.Errorf("list %v: %w", kind, context.Cause(ctx))
		}
	}
	w.retain()
	return nil
}

// retain drops the simulator's state for deleted pods and disks. A pod without a PVC uses its UID as its disk ID.
func (w *work) retain() {
	podUIDs, disks := map[string]bool{}, w.disks()
	pods, err := w.podLister.List(labels.Everything())
	if err != nil {
		return // Cache-backed listers never fail.
	}
	for _, pod := range pods {
		podUIDs[string(pod.UID)], disks[string(pod.UID)] = true, true
	}
	w.session.player.retain(w.session.cluster.Name, podUIDs, disks)
}

// start starts the worker goroutines, which exit when the queues shut down.
func (w *work) start(ctx context.Context) {
	for range workers {
		go w.consume(ctx, w.podQueue, w.handlePod)
		go w.consume(ctx, w.claimQueue, w.handleClaim)
		go w.consume(ctx, w.volumeQueue, w.handleVolume)
		go w.consume(ctx, w.nodeQueue, w.handleNode)
	}
}

func (w *work) shutDown() {
	w.podQueue.ShutDown()
	w.claimQueue.ShutDown()
	w.volumeQueue.ShutDown()
	w.nodeQueue.ShutDown()
}

// consume handles keys until the queue shuts down, and retries failures with backoff.
func (w *work) consume(
	ctx context.Context, queue workqueue.TypedRateLimitingInterface[string], handle func(context.Context, string) error,
) {
	for {
		key, shutDown := queue.Get()
		if shutDown {
			return
		}
		if err := handle(ctx, key); err != nil {
			if ctx.Err() == nil {
				w.session.player.log.Warn("will try again", "cluster", w.session.cluster.Name, "key", key, "err", err)
			}
			queue.AddRateLimited(key)
		} else {
			queue.Forget(key)
		}
		queue.Done(key)
	}
}
