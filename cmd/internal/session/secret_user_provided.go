package session

import (
	"context"
	"sync"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// checkUserProvidedSecrets checks the Secrets, certificates and CronJobs that the user must provide for a multi-region expansion. It
// reads no Secret's contents.
func (w *Clusters) checkUserProvidedSecrets(ctx context.Context, observed []planner.Observation) {
	in := w.PlanInput(observed)
	found := planner.UserSecrets{Certificates: map[regions.ReplicaID]planner.UserCertificate{}, Exist: map[string]map[string]bool{}}
	var group sync.WaitGroup
	var mu sync.Mutex
	for _, id := range planner.ReplicasToCheckCertificates(in) {
		group.Go(func() {
			own := NewCertificateIssuer(w).ReadUserCertificate(ctx, id)
			mu.Lock()
			defer mu.Unlock()
			found.Certificates[id] = own
		})
	}
	for cluster, names := range planner.SecretsToCheck(in) {
		exist := map[string]bool{}
		found.Exist[cluster] = exist
		group.Go(func() {
			c, scope := w.clientAndScope(cluster)
			for _, name := range names {
				if has, err := c.HasSecret(ctx, scope, name); err == nil {
					exist[name] = has
				}
			}
		})
	}
	found.CronJobs, found.CronJobErrors = map[string][]map[string]any{}, map[string]string{}
	for _, cluster := range planner.ClustersToCheckForRotators(in) {
		group.Go(func() {
			c, scope := w.clientAndScope(cluster)
			jobs, err := c.CronJobs(ctx, scope.Namespace)
			mu.Lock()
			defer mu.Unlock()
			if found.CronJobs[cluster] = jobs; err != nil {
				found.CronJobErrors[cluster] = kube.WithoutClusterName(err).Error()
			}
		})
	}
	group.Wait()
	w.PartialInput.UserSecrets = found
}

// currentAdvertisedHost returns the host name by which the database knows a replica. During a multi-region expansion, it is read from the
// pod.
func (w *Clusters) currentAdvertisedHost(ctx context.Context, id regions.ReplicaID) string {
	if regions.HasRegionExpansion(w.Topology) {
		c, scope := w.clientAndScope(id.Cluster)
		if pod, _, err := c.ReadPod(ctx, scope.Namespace, id.Pod()); err == nil {
			return planner.HostnameFromPod(w.Topology, id, pod)
		}
	}
	return planner.Hostname(w.Topology, id)
}
