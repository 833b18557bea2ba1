package session

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/certissuer"
	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Clusters is a deployment with a client for each of its clusters.
type Clusters struct {
	*Deployment
	ObserveOptions
	RunOptions
	ByName map[string]*kube.Cluster
	Scopes map[string]kube.Scope
	Now    Clock
	Log    *slog.Logger
	// Narration receives progress messages.
	Narration io.Writer
	// EndpointsErr names the API servers that have no address usable by the in-cluster DNS servers of other clusters.
	EndpointsErr error
	// PartialInput holds the command-line options and the query results. PlanInput adds the rest of a plan's input.
	PartialInput planner.Input
	// InterceptExec and EphemeralCA are set only for the scratch deployment of a profile test.
	InterceptExec ExecInterceptor
	EphemeralCA   *EphemeralCA

	job              *Job // nil except in a pod of a schedule or the monitor
	stragglers       *stragglerDetector
	queryLimiter     *QueryLimiter // nil except in a monitor
	sizePrefetches   sync.Map      // sizePrefetch by sizeQueryKey
	replicationCache replicationCache
	profileGuard     *profileGuard
	caState          certissuer.SharedCAState
	removedClusters  removedClusterSet
	tombstones       tombstoneAccess
	kubeletCache     sync.Map // kubeletResponse by cluster and node
	skipKubelets     bool
	// comparesOverlays is set once an observation has diffed the overlays, and collected the evidence for an apply.
	comparesOverlays bool
	// hasFixedValues keeps observations from changing Topology.Installed.
	hasFixedValues bool
	// savedDeferral is why a saved plan has deferred the restart for changed defaults.
	savedDeferral string
	// wasUnreachable is set while a run builds its plan again. It has, for each cluster that was unreachable, whether to try it briefly.
	wasUnreachable map[string]bool
}

// ObserveOptions controls how the clusters are observed.
type ObserveOptions struct {
	// AllowPrograms permits running the programs named in the topology if the plan needs their output. Read-only commands leave it unset,
	// because the topology may not have been reviewed yet.
	AllowPrograms bool
	// Timeout limits the observation of one cluster. If it is zero, only the request timeouts apply.
	Timeout time.Duration
	// RunOptionalChecks also queries the API servers for facts that not every plan needs.
	RunOptionalChecks bool
	// waitForBuild waits for the overlays and reports whether they were built. It is nil if they already are.
	waitForBuild      func() bool
	alwaysQueryVoters bool // even without a diff
	alwaysDiscoverCA  bool // even if the plan does not need it
}

// RunOptions describes the purpose of a run and how it handles failures.
type RunOptions struct {
	// IsMaintenance marks a run that does not apply the topology, and so is no evidence that the topology works or is wanted.
	IsMaintenance bool
	// RollbackFrom is the digest of the StatefulSets that a rollback reverts. It is empty for other runs.
	RollbackFrom string
	// AutoRollback is what the run rolls back to if it fails, or nil if automatic rollback is not requested.
	AutoRollback *safety.AutoRollback
	// Drill is nil unless the run is a drill.
	Drill *DrillMeasurement
	// CanContinueWithout reports whether the run can continue without a cluster that became unreachable (see [rollout.RunConfig]).
	CanContinueWithout func(ctx context.Context, unreachable string) bool
	// RequiresRerun means that the run only reports that it could continue; the user must re-run the command.
	RequiresRerun bool
	// Postponement, if set, returns why a Job must leave its work to a later one, or "". It is called under the lock.
	Postponement func(context.Context, *Clusters, []planner.Observation) string
	// Snapshot is the file that a restore loads.
	Snapshot snapshotfile.File
}

// createClusterClients creates a client for every cluster without contacting any.
func (s *Session) createClusterClients(d *Deployment) (*Clusters, error) {
	d = d.withRemovedClusters(nil) // removed clusters are discovered during observation
	if err := s.ValidateRebuiltFlag(d); err != nil {
		return nil, err
	}
	contexts := map[string]string{}
	scopes := map[string]kube.Scope{}
	for _, c := range d.Topology.OrderedClusters() {
		contexts[c.Name] = c.Context
		scopes[c.Name] = newClusterScope(d, c, s.PlanOptions.ReadOnly)
	}
	w := &Clusters{Deployment: d, Scopes: scopes, Now: s.Now, Log: s.Log, Narration: s.Narration, PartialInput: s.PlanOptions, job: s.Job}
	w.profileGuard = w.newProfileGuard()
	if s.Monitor != nil {
		w.queryLimiter = s.Monitor.Limiter
	}
	options := kube.Options{Version: s.Version, Logger: s.Log, ExecGuard: w.profileGuard}
	options, w.skipKubelets = s.Monitor.restrictClients(options), s.Monitor != nil && !s.Monitor.QueryKubelets
	options, w.stragglers = s.StatusTimeouts.configureClients(options), s.StatusTimeouts.newDetector()
	clusters, err := s.openClients(contexts, options)
	if err != nil {
		return nil, failure.WithHint(failure.InvalidInput(err), "use contexts listed by `kubectl config get-contexts`, or specify the "+
			"correct "+
			"kubeconfig with --kubeconfig")
	}
	w.ByName, w.tombstones = clusters, tombstoneAccess{kubeconfig: s.Kubeconfig, options: options}
	w.IsMaintenance = s.PlanOptions.DiscardVolume != regions.ReplicaID{} || s.PlanOptions.ChangesTombstones() // the run does nothing else
	if s.connect == nil {
		w.configureDNSServerScopes()
	}
	w.removedClusters.connect = func(l regions.RemovedCluster) error { return w.connectRemovedCluster(l.Cluster, s.Kubeconfig, options) }
	return w, nil
}

func (s *Session) openClients(contexts map[string]string, options kube.Options) (map[string]*kube.Cluster, error) {
	switch {
	case s.connect != nil:
		return s.connect(contexts, options)
	case s.Job != nil:
		return s.Job.connect(contexts, options)
	}
	return kube.Open(s.Kubeconfig, contexts, options)
}

// connectRemovedCluster creates the client of a cluster that is being removed. If its context no longer exists, the cluster counts as
// unreachable.
func (w *Clusters) connectRemovedCluster(c regions.Cluster, kubeconfig string, options kube.Options) error {
	w.Scopes[c.Name] = w.newRemovedClusterScope(c)
	opened, err := (&Session{Kubeconfig: kubeconfig, Job: w.job}).openClients(map[string]string{c.Name: c.Context}, options)
	if w.ByName[c.Name] = opened[c.Name]; err == nil {
		return nil
	}
	if all, isMulti := errors.AsType[*multierror.Error](err); isMulti {
		err = all.Errors[0]
	}
	w.removedClusters.connectErrors[c.Name] = err
	w.ByName[c.Name], err = kube.NewUnreachableCluster(c.Name, err, options)
	return err
}

// newClusterScope returns the deployment's location in a cluster and the objects to read there.
func newClusterScope(d *Deployment, c regions.Cluster, readOnly bool) kube.Scope {
	scope := kube.Scope{
		Deployment: d.Topology.Metadata.Name, Namespace: c.Namespace,
		Region: d.Topology.RegionOf(c.Name), Container: d.databaseContainer(), ReadOnly: readOnly,
		MemberList: d.Topology.HasDynamicMembership(), LoadBalancers: d.Topology.MayHaveLoadBalancers(),
		Proxies: d.Topology.Spec.Endpoints != nil,
	}
	if d.Topology.MountsCertificates() {
		scope.Certificates, scope.CertificatesProvided = kube.CertificatesPublic, d.Topology.HasExternalCertificates()
		scope.CertificatesIssued, scope.CertificatesHandedOn = d.certManagerFiles(), regions.DistributesCertificates(d.Topology)
		scope.CertificatesIssuer = d.Topology.Issuer()
	}
	for _, p := range d.Topology.Pools(c) {
		scope.Pools = append(scope.Pools, p.Name)
	}
	// Also read StatefulSets created under a previous locality.zone, so that the plan can refuse to abandon them.
	scope.Pools = append(scope.Pools, d.Topology.OtherLocalityPools(c)...)
	if scope.ReadPool = d.Topology.ReadPool(); scope.ReadPool != "" && c.ReadReplicas == 0 { // the topology may have just dropped them
		scope.Pools = append(scope.Pools, scope.ReadPool)
	}
	return scope
}

// certManagerFiles returns the file names of the certificates that cert-manager issues, each into its own Secret.
func (d *Deployment) certManagerFiles() []string {
	var out []string
	for _, f := range d.Profile.Certificates.Issued {
		if d.Topology.UsesCertManager() {
			out = append(out, f.File)
		}
	}
	return out
}

// configureDNSServerScopes adds to each scope the clusters that its in-cluster DNS server, its eviction webhook and its schedules access.
func (w *Clusters) configureDNSServerScopes() {
	hasSchedules := w.Topology.HasSchedules() || w.job != nil
	if w.Topology.InClusterDNSServer() == nil && w.Topology.Spec.EvictionWebhook == nil && !hasSchedules {
		return
	}
	var problems *multierror.Error
	endpoints := map[string]kube.Endpoint{}
	for _, c := range w.Topology.OrderedClusters() {
		if w.job != nil { // it issues no token, and has no kubeconfig with the addresses
			endpoints[c.Name] = kube.Endpoint{}
			continue
		}
		endpoint, err := w.ByName[c.Name].Endpoint(c.APIServer)
		problems = multierror.Append(problems, err)
		endpoints[c.Name] = endpoint
	}
	for name, scope := range w.Scopes {
		watches := maps.Clone(endpoints)
		delete(watches, name)
		if w.Topology.InClusterDNSServer() != nil {
			scope.DNSServer = &kube.DNSServerScope{Watches: watches, Now: w.Now, Published: true}
		}
		if w.Topology.Spec.EvictionWebhook != nil {
			scope.Webhook = &kube.DNSServerScope{Watches: watches, Now: w.Now, Published: true}
		}
		if hasSchedules {
			scope.Schedules = &kube.DNSServerScope{Watches: watches, Now: w.Now, Published: true}
		}
		w.Scopes[name] = scope
	}
	w.EndpointsErr = problems.ErrorOrNil()
}

// EnableSecretReads makes observations read the Secrets with credentials, which is required to issue credentials or to plan that.
func (w *Clusters) EnableSecretReads() {
	for name, scope := range w.Scopes {
		for _, holder := range []*kube.DNSServerScope{scope.DNSServer, scope.Webhook, scope.Schedules} {
			if holder != nil {
				holder.Published = false
			}
		}
		if scope.Certificates != kube.CertificatesNone {
			scope.Certificates = kube.CertificatesWithKeys
			w.Scopes[name] = scope
		}
	}
}

// EnableCertMountChecks makes observations detect pods that cannot mount quorate's certificates, and newer certificates from
// cert-manager. No private key is read.
func EnableCertMountChecks(w *Clusters) {
	for name, scope := range w.Scopes {
		if scope.Certificates == kube.CertificatesPublic && (!scope.CertificatesProvided || len(scope.CertificatesIssued) > 0) {
			scope.Certificates = kube.CertificatesMounted
			w.Scopes[name] = scope
		}
	}
}

// EnableRenewalReads makes a renewal Job's observations read the certificates that it may have to replace.
func EnableRenewalReads(w *Clusters) {
	EnableCertMountChecks(w)
	for name, scope := range w.Scopes {
		if scope.CertificatesProvided {
			scope.Certificates = kube.CertificatesWithKeys
			w.Scopes[name] = scope
		}
		if scope.Webhook != nil && name == w.ownCluster() {
			scope.Webhook.Published = false
		}
	}
}

// CloseTunnels closes all connections to pods.
func (w *Clusters) CloseTunnels() {
	for _, c := range w.ByName {
		c.CloseTunnels()
	}
}

// OpenClusters loads the deployment and creates its clients without contacting any cluster.
func (s *Session) OpenClusters(ctx context.Context) (*Clusters, error) {
	d, err := s.LoadDeployment(ctx)
	if err != nil {
		return nil, err
	}
	return s.createClusterClients(d)
}

func (d *Deployment) databaseContainer() string {
	return cmp.Or(d.Topology.Spec.Container, d.Profile.Container)
}

// PlanInput returns the complete input for a plan.
func (w *Clusters) PlanInput(observed []planner.Observation) planner.Input {
	in := w.OfflinePlanInputWith(w.PartialInput)
	in.Observed, in.Now, in.IsRollback = observed, w.Now(), w.RollbackFrom != ""
	if in.Evidence[evidence.Replication].Status == evidence.NotQueried {
		in = w.withCachedReplicationRules(in)
	}
	in.QueriesSkippedIn = w.profileGuard.deniedClusters()
	return in
}

func (w *Clusters) enginePorts(dnsServer dnsservers.Client, lease leaseOptions) rollout.Ports {
	leases := leasesPort{w, lease}
	return rollout.Ports{
		Observer: observerPort{w}, Objects: objectsPort{w}, StatefulSets: statefulSetsPort{w}, Pods: PodsPort{w},
		State: stateConfigMapPort{w}, Leases: leases, Fence: fencePort{leases}, Evictions: evictionsPort{w}, DNS: dnsServer,
		Credentials: dnsCredentialsPort{w}, Certificates: NewCertificateIssuer(w), MountedCertificates: NewCertificateIssuer(w),
		Distributor: NewCertificateIssuer(w), DNSNames: dnsServer,
		Faults: faultsPort{w, &sync.Map{}}, Destroyer: objectDeletionPort{w}, MemberLists: memberListsPort{w}, Now: w.Now,
		Volumes: volumesPort{w}, Discarder: volumesPort{w}, Cleaner: clusterRemovalPort{w}, Expander: pvcExpansionPort{w},
		UserCertificates: NewCertificateIssuer(w), Retention: volumesPort{w}, Deletions: objectDeletionPort{w}, Attacher: volumesPort{w},
		Workspaces: w.newWorkspacesPort(), Services: loadBalancersPort{w}, Hairpin: loadBalancersPort{w},
		Secrets: profilePort{w}, Images: profilePort{w}, Strategies: statefulSetsPort{w}, Proxies: proxiesPort{w},
		Imports: w.NewImporter(), Webhooks: webhookPort{w}, Lender: leases, Accounts: accountsPort{w},
	}
}
