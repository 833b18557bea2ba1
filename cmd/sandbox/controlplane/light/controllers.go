//go:build controlplane

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/scale"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/controller-manager/pkg/informerfactory"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/controller/certificates/rootcacertpublisher"
	"k8s.io/kubernetes/pkg/controller/deployment"
	"k8s.io/kubernetes/pkg/controller/disruption"
	"k8s.io/kubernetes/pkg/controller/endpointslice"
	"k8s.io/kubernetes/pkg/controller/garbagecollector"
	"k8s.io/kubernetes/pkg/controller/namespace"
	"k8s.io/kubernetes/pkg/controller/nodelifecycle"
	"k8s.io/kubernetes/pkg/controller/replicaset"
	"k8s.io/kubernetes/pkg/controller/serviceaccount"
	"k8s.io/kubernetes/pkg/controller/statefulset"
	"k8s.io/kubernetes/pkg/controller/volume/persistentvolume"
	"k8s.io/kubernetes/pkg/controller/volume/pvcprotection"
	"k8s.io/kubernetes/pkg/controller/volume/pvprotection"
)

// The periods are the defaults of kube-controller-manager.
const (
	informerResyncPeriod     = 12 * time.Hour
	discoveryRefreshPeriod   = 30 * time.Second
	namespaceResyncPeriod    = 5 * time.Minute
	pvcResyncPeriod          = 15 * time.Second
	nodeMonitorPeriod        = 5 * time.Second
	nodeStartupGracePeriod   = time.Minute
	endpointSliceBatchPeriod = 0
	maxEndpointsPerSlice     = 100
	workersPerController     = 5
)

// controllerContext holds the clients and informers that all controllers share.
type controllerContext struct {
	config                    *rest.Config
	client                    *kubernetes.Clientset
	metadataClient            metadata.Interface
	informers                 informers.SharedInformerFactory
	objectOrMetadataInformers informerfactory.InformerFactory // metadata-only for untyped resources
	mapper                    *restmapper.DeferredDiscoveryRESTMapper
	rootCA                    []byte
	nodeMonitorGracePeriod    time.Duration
	informersStarted          chan struct{} // closed once the informers have started
}

// newControllerManagerCommand returns a kube-controller-manager with fewer controllers. It accepts all upstream flags, and ignores those
// that do not affect its controllers.
func newControllerManagerCommand() *cobra.Command {
	var kubeconfig, rootCA string
	var nodeGrace time.Duration
	command := &cobra.Command{
		Use:                "kube-controller-manager",
		FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
		SilenceUsage:       true,
		RunE: func(*cobra.Command, []string) error {
			return runControllers(genericapiserver.SetupSignalContext(), kubeconfig, rootCA, nodeGrace)
		},
	}
	command.Flags().StringVar(&kubeconfig, "kubeconfig", "", "how to reach the API server")
	command.Flags().StringVar(&rootCA, "root-ca-file", "", "what is published into every namespace")
	command.Flags().DurationVar(&nodeGrace, "node-monitor-grace-period", 50*time.Second, "how long a node may be silent")
	return command
}

// runControllers runs all controllers until ctx is done.
func runControllers(ctx context.Context, kubeconfig, rootCAFile string, nodeGrace time.Duration) error {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return fmt.Errorf("read the credentials of the controllers: %w", err)
	}
	config.QPS = -1
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", config.Host, err)
	}
	rootCA, err := os.ReadFile(rootCAFile)
	if err != nil {
		return fmt.Errorf("read the cluster's authority: %w", err)
	}
	metadataClient, err := metadata.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("make the client of metadata: %w", err)
	}
	typed := informers.NewSharedInformerFactory(client, informerResyncPeriod)
	c := &controllerContext{
		config: config, client: client, metadataClient: metadataClient, informers: typed, rootCA: rootCA, nodeMonitorGracePeriod: nodeGrace,
		objectOrMetadataInformers: informerfactory.NewInformerFactory(typed, metadatainformer.NewSharedInformerFactory(metadataClient,
			informerResyncPeriod)),
		mapper:           restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(client.Discovery())),
		informersStarted: make(chan struct{}),
	}
	go wait.UntilWithContext(ctx, func(context.Context) { c.mapper.Reset() }, discoveryRefreshPeriod)
	var problems []error
	for _, start := range []func(context.Context) error{
		c.startWorkloadControllers, c.startJobControllers, c.startResourceQuotaController, c.startDisruptionController,
		c.startVolumeControllers, c.startNamespaceControllers, c.startNodeLifecycleController,
		c.startGarbageCollector,
	} {
		problems = append(problems, start(ctx))
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	c.informers.Start(ctx.Done())
	close(c.informersStarted)
	<-ctx.Done()
	return nil
}

// startWorkloadControllers starts the StatefulSet, ReplicaSet, Deployment and EndpointSlice controllers.
func (c *controllerContext) startWorkloadControllers(ctx context.Context) error {
	core, apps := c.informers.Core().V1(), c.informers.Apps().V1()
	go statefulset.NewStatefulSetController(ctx, core.Pods(), apps.StatefulSets(), core.PersistentVolumeClaims(),
		apps.ControllerRevisions(), c.client).Run(ctx, workersPerController)
	go replicaset.NewReplicaSetController(ctx, apps.ReplicaSets(), core.Pods(), c.client, replicaset.BurstReplicas).Run(ctx,
		workersPerController)
	go endpointslice.NewController(ctx, core.Pods(), core.Services(), core.Nodes(), c.informers.Discovery().V1().EndpointSlices(),
		maxEndpointsPerSlice, c.client, endpointSliceBatchPeriod).Run(ctx, workersPerController)
	deployments, err := deployment.NewDeploymentController(ctx, apps.Deployments(), apps.ReplicaSets(), core.Pods(), c.client)
	if err != nil {
		return fmt.Errorf("make the controller of Deployments: %w", err)
	}
	go deployments.Run(ctx, workersPerController)
	return nil
}

// startDisruptionController starts the controller that updates the status of PodDisruptionBudgets.
func (c *controllerContext) startDisruptionController(ctx context.Context) error {
	scales, err := scale.NewForConfig(c.config, c.mapper, dynamic.LegacyAPIPathResolverFunc,
		scale.NewDiscoveryScaleKindResolver(c.client.Discovery()))
	if err != nil {
		return fmt.Errorf("make the client of scales: %w", err)
	}
	core, apps := c.informers.Core().V1(), c.informers.Apps().V1()
	go disruption.NewDisruptionController(ctx, core.Pods(), c.informers.Policy().V1().PodDisruptionBudgets(), core.ReplicationControllers(),
		apps.ReplicaSets(), apps.Deployments(), apps.StatefulSets(), c.client, c.mapper, scales, c.client.Discovery()).Run(ctx,
		workersPerController)
	return nil
}

// startVolumeControllers starts the PV binder and the PVC and PV protection controllers. The simulator provisions the PVs.
func (c *controllerContext) startVolumeControllers(ctx context.Context) error {
	core, log := c.informers.Core().V1(), klog.FromContext(ctx)
	binder, err := persistentvolume.NewController(ctx, persistentvolume.ControllerParameters{
		KubeClient: c.client, SyncPeriod: pvcResyncPeriod, VolumeInformer: core.PersistentVolumes(),
		ClaimInformer: core.PersistentVolumeClaims(),
		ClassInformer: c.informers.Storage().V1().StorageClasses(), PodInformer: core.Pods(), NodeInformer: core.Nodes(),
		EnableDynamicProvisioning: true,
	})
	if err != nil {
		return fmt.Errorf("make the controller of volumes: %w", err)
	}
	pvcProtection, err := pvcprotection.NewPVCProtectionController(log, core.PersistentVolumeClaims(), core.Pods(), c.client)
	if err != nil {
		return fmt.Errorf("make the controller that protects claims: %w", err)
	}
	pvProtection, err := pvprotection.NewPVProtectionController(log, core.PersistentVolumes(), c.client)
	if err != nil {
		return fmt.Errorf("make the controller that protects volumes: %w", err)
	}
	go binder.Run(ctx)
	go pvcProtection.Run(ctx, 1)
	go pvProtection.Run(ctx, 1)
	return nil
}

// startNamespaceControllers starts the namespace and ServiceAccount controllers, and the root CA publisher.
func (c *controllerContext) startNamespaceControllers(ctx context.Context) error {
	core := c.informers.Core().V1()
	accounts, err := serviceaccount.NewServiceAccountsController(klog.FromContext(ctx), core.ServiceAccounts(), core.Namespaces(), c.client,
		serviceaccount.DefaultServiceAccountsControllerOptions())
	if err != nil {
		return fmt.Errorf("make the controller of service accounts: %w", err)
	}
	publisher, err := rootcacertpublisher.NewPublisher(core.ConfigMaps(), core.Namespaces(), c.client, c.rootCA)
	if err != nil {
		return fmt.Errorf("make the controller that publishes the cluster's authority: %w", err)
	}
	go namespace.NewNamespaceController(ctx, c.client, c.metadataClient, c.client.Discovery().ServerPreferredNamespacedResources,
		core.Namespaces(), namespaceResyncPeriod, corev1.FinalizerKubernetes).Run(ctx, workersPerController)
	go accounts.Run(ctx, 1)
	go publisher.Run(ctx, 1)
	return nil
}

// startNodeLifecycleController starts the controller that taints unready nodes, with the default eviction rates.
func (c *controllerContext) startNodeLifecycleController(ctx context.Context) error {
	core := c.informers.Core().V1()
	nodes, err := nodelifecycle.NewNodeLifecycleController(ctx, c.informers.Coordination().V1().Leases(), core.Pods(), core.Nodes(),
		c.informers.Apps().V1().DaemonSets(), c.client, nodeMonitorPeriod, nodeStartupGracePeriod, c.nodeMonitorGracePeriod, 0.1, 0.01,
		50, 0.55)
	if err != nil {
		return fmt.Errorf("make the controller of nodes: %w", err)
	}
	go nodes.Run(ctx)
	return nil
}

func (c *controllerContext) startGarbageCollector(ctx context.Context) error {
	var mapper meta.ResettableRESTMapper = c.mapper
	ignored := map[schema.GroupResource]struct{}{}
	for resource := range garbagecollector.DefaultIgnoredResources() {
		ignored[resource] = struct{}{}
	}
	collector, err := garbagecollector.NewGarbageCollector(ctx, c.client, c.metadataClient, mapper, ignored,
		c.objectOrMetadataInformers, c.informersStarted)
	if err != nil {
		return fmt.Errorf("make the garbage collector: %w", err)
	}
	go collector.Run(ctx, workersPerController, discoveryRefreshPeriod)
	go collector.Sync(ctx, c.client.Discovery(), discoveryRefreshPeriod)
	return nil
}
