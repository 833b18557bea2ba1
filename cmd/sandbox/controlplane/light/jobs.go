//go:build controlplane

package main

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apiserver/pkg/quota/v1/generic"
	"k8s.io/kubernetes/pkg/controller"
	"k8s.io/kubernetes/pkg/controller/cronjob"
	"k8s.io/kubernetes/pkg/controller/job"
	"k8s.io/kubernetes/pkg/controller/resourcequota"
	"k8s.io/kubernetes/pkg/controller/ttlafterfinished"
	quota "k8s.io/kubernetes/pkg/quota/v1/install"
)

// quotaResyncPeriod is the default of kube-controller-manager.
const quotaResyncPeriod = 5 * time.Minute

// startJobControllers starts the Job, CronJob and TTL-after-finished controllers. quorate relies on them to revert a drill.
func (c *controllerContext) startJobControllers(ctx context.Context) error {
	batch := c.informers.Batch().V1()
	// No enabled feature gate needs the Workload informers.
	jobs, err := job.NewController(ctx, c.client, c.informers.Core().V1().Pods(), batch.Jobs(), nil, nil)
	if err != nil {
		return fmt.Errorf("make the controller of Jobs: %w", err)
	}
	cronJobs, err := cronjob.NewControllerV2(ctx, batch.Jobs(), batch.CronJobs(), c.client)
	if err != nil {
		return fmt.Errorf("make the controller of CronJobs: %w", err)
	}
	go jobs.Run(ctx, workersPerController)
	go cronJobs.Run(ctx, workersPerController)
	go ttlafterfinished.New(ctx, batch.Jobs(), c.client).Run(ctx, workersPerController)
	return nil
}

// startResourceQuotaController starts the controller that computes quota usage. The API server does not enforce a ResourceQuota until its
// usage has been computed.
func (c *controllerContext) startResourceQuotaController(ctx context.Context) error {
	discover := c.client.Discovery().ServerPreferredNamespacedResources
	rules, err := quota.NewQuotaConfigurationForControllers(generic.ListerFuncForResourceFunc(c.informers.ForResource), c.informers)
	if err != nil {
		return fmt.Errorf("find out what quotas count: %w", err)
	}
	quotas, err := resourcequota.NewController(ctx, &resourcequota.ControllerOptions{
		QuotaClient: c.client.CoreV1(), ResourceQuotaInformer: c.informers.Core().V1().ResourceQuotas(),
		ResyncPeriod:              controller.StaticResyncPeriodFunc(quotaResyncPeriod),
		ReplenishmentResyncPeriod: controller.StaticResyncPeriodFunc(informerResyncPeriod),
		InformerFactory:           c.objectOrMetadataInformers, InformersStarted: c.informersStarted, DiscoveryFunc: discover,
		IgnoredResourcesFunc: rules.IgnoredResources,
		Registry:             generic.NewRegistry(rules.Evaluators()), UpdateFilter: quota.DefaultUpdateFilter(),
	})
	if err != nil {
		return fmt.Errorf("make the controller of quotas: %w", err)
	}
	go quotas.Run(ctx, workersPerController)
	go quotas.Sync(ctx, discover, discoveryRefreshPeriod)
	return nil
}
