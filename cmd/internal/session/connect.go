package session

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/issuing"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Clusters is a deployment with a client for each of its clusters.
type Clusters struct {
	*Deployment
	Looking
	Running
	ByName map[string]*kube.Cluster
	Scopes map[string]kube.Scope
	Now    Clock
	Log    *slog.Logger
	// Narration receives progress messages.
	Narration io.Writer
	// NoEndpoints names the API servers that have no address usable by the in-cluster DNS servers of other clusters.
	NoEndpoints error
	// Given holds the command-line options and the query results. PlanInput adds the rest of a plan's input.
	Given       planner.Input
	replication replication
	authority   issuing.Authority
	leavers     leavers
	kubelets    sync.Map // kubeletResponse by cluster and node
}

// Looking controls how the clusters are observed.
type Looking struct {
	// RunsPrograms permits running the programs named in the topology if the plan needs their output. Read-only commands leave it unset,
	// because the topology may not have been reviewed yet.
	RunsPrograms bool
	// Patience limits the observation of one cluster. If it is zero, only the request timeouts apply.
	Patience time.Duration
	// Surveys also queries the API servers for facts that not every plan needs.
	Surveys bool
	// built waits for the overlays and reports whether they were built. It is nil if they already are.
	built        func() bool
	countsVoters bool // even without a diff
	asksCA       bool // even if the plan does not need it
}

// Running describes the purpose of a run and how it handles failures.
type Running struct {
	// Aside marks a run that does not apply the topology, and so is no evidence that the topology works or is wanted.
	Aside bool
	// TakesBack is the digest of the StatefulSets that a rollback reverts. It is empty for other runs.
	TakesBack string
	// Back is what the run rolls back to if it fails, or nil if automatic rollback is not requested.
	Back *Seen
	// Drilled is nil unless the run is a drill.
	Drilled *Drilled
	// GoesOn reports whether the run can continue without a cluster that became unreachable (see [rollout.Work]).
	GoesOn func(ctx context.Context, silent string) bool
	// ByHand means that the run only reports that it could continue; the user must re-run the command.
	ByHand bool
}

// connect creates a client for every cluster without contacting any.
func (s *Session) connect(d *Deployment) (*Clusters, error) {
	d = d.with(nil) // removed clusters are discovered during observation
	if err := s.checkRebuilt(d); err != nil {
		return nil, err
	}
	contexts := map[string]string{}
	scopes := map[string]kube.Scope{}
	for _, c := range d.Topology.OrderedClusters() {
		contexts[c.Name] = c.Context
		scopes[c.Name] = scopeOf(d, c, s.Given.ReadOnly)
	}
	options := kube.Options{Version: s.Version, Logger: s.Log}
	clusters, err := kube.Open(s.Kubeconfig, contexts, options)
	if err != nil {
		return nil, failure.Advise(failure.Invalid(err), "use contexts listed by `kubectl config get-contexts`, or specify the correct "+
			"kubeconfig with --kubeconfig")
	}
	w := &Clusters{Deployment: d, ByName: clusters, Scopes: scopes, Now: s.Now, Log: s.Log, Narration: s.Narration, Given: s.Given}
	w.Aside = s.Given.LoseDisk != regions.ReplicaID{} // the run only discards that volume
	w.scopeNameServer()
	w.leavers.reach = func(l regions.Leaver) error { return w.reachLeaver(l.Cluster, s.Kubeconfig, options) }
	return w, nil
}

// reachLeaver creates the client of a cluster that is being removed. If its context no longer exists, the cluster counts as unreachable.
func (w *Clusters) reachLeaver(c regions.Cluster, kubeconfig string, options kube.Options) error {
	w.Scopes[c.Name] = w.scopeOfLeaver(c)
	opened, err := kube.Open(kubeconfig, map[string]string{c.Name: c.Context}, options)
	if w.ByName[c.Name] = opened[c.Name]; err == nil {
		return nil
	}
	if all, several := errors.AsType[*multierror.Error](err); several {
		err = all.Errors[0]
	}
	w.leavers.unopened[c.Name] = err
	w.ByName[c.Name], err = kube.Unopened(c.Name, err, options)
	return err
}

// scopeOf returns the deployment's location in a cluster and the objects to read there.
func scopeOf(d *Deployment, c regions.Cluster, readOnly bool) kube.Scope {
	scope := kube.Scope{
		Deployment: d.Topology.Metadata.Name, Namespace: c.Namespace,
		Region: d.Topology.RegionOf(c.Name), Container: d.container(), ReadOnly: readOnly,
		MemberList: d.Topology.RunsListMembers(),
	}
	if d.Topology.MountsCertificates() {
		scope.Certificates, scope.CertificatesBrought = kube.CertificatesPublic, d.Topology.BringsCertificates()
		scope.CertificatesIssued, scope.CertificatesHandedOn = d.issuedByCertManager(), regions.HandsOn(d.Topology)
		if issuer := d.Topology.Spec.TLS.Issuer; issuer != nil {
			scope.CertificatesIssuer = *issuer
		}
	}
	for _, p := range d.Topology.Pools(c) {
		scope.Pools = append(scope.Pools, p.Name)
	}
	// Also read StatefulSets created under a previous locality.zone, so that the plan can refuse to abandon them.
	scope.Pools = append(scope.Pools, d.Topology.FormerPools(c)...)
	return scope
}

// issuedByCertManager returns the file names of the certificates that cert-manager issues, each into its own Secret.
func (d *Deployment) issuedByCertManager() []string {
	var out []string
	for _, f := range d.Profile.Certificates.Issued {
		if d.Topology.AsksCertManager() {
			out = append(out, f.File)
		}
	}
	return out
}

// scopeNameServer adds to each scope the clusters that its in-cluster DNS server watches.
func (w *Clusters) scopeNameServer() {
	if w.Topology.NameServerInCluster() == nil {
		return
	}
	var problems *multierror.Error
	endpoints := map[string]kube.Endpoint{}
	for _, c := range w.Topology.OrderedClusters() {
		endpoint, err := w.ByName[c.Name].Endpoint(c.APIServer)
		problems = multierror.Append(problems, err)
		endpoints[c.Name] = endpoint
	}
	for name, scope := range w.Scopes {
		watches := maps.Clone(endpoints)
		delete(watches, name)
		scope.Authority = &kube.NameServerScope{Watches: watches, Now: w.Now, Published: true}
		w.Scopes[name] = scope
	}
	w.NoEndpoints = problems.ErrorOrNil()
}

// ReadSecrets makes observations read the Secrets with credentials, which is required to issue credentials or to plan that.
func (w *Clusters) ReadSecrets() {
	for name, scope := range w.Scopes {
		if scope.Authority != nil {
			scope.Authority.Published = false
		}
		if scope.Certificates != kube.CertificatesNone {
			scope.Certificates = kube.CertificatesWhole
			w.Scopes[name] = scope
		}
	}
}

// MissCertificates makes observations detect pods that cannot mount quorate's certificates, and newer certificates from cert-manager. No
// private key is read.
func MissCertificates(w *Clusters) {
	for name, scope := range w.Scopes {
		if scope.Certificates == kube.CertificatesPublic && (!scope.CertificatesBrought || len(scope.CertificatesIssued) > 0) {
			scope.Certificates = kube.CertificatesMounted
			w.Scopes[name] = scope
		}
	}
}

// CloseTunnels closes all connections to pods.
func (w *Clusters) CloseTunnels() {
	for _, c := range w.ByName {
		c.CloseTunnels()
	}
}

// Open loads the deployment and creates its clients without contacting any cluster.
func (s *Session) Open(ctx context.Context) (*Clusters, error) {
	d, err := s.Load(ctx)
	if err != nil {
		return nil, err
	}
	return s.connect(d)
}

func (d *Deployment) container() string {
	if d.Topology.Spec.Container != "" {
		return d.Topology.Spec.Container
	}
	return d.Profile.Container
}

// Input returns the complete input for a plan.
func (w *Clusters) Input(observed []planner.Observation) planner.Input {
	in := w.WantedWith(w.Given)
	in.Observed, in.Replication, in.Now, in.GoesBack = observed, w.Replication(), w.Now(), w.TakesBack != ""
	return in
}

func (w *Clusters) ports(nameServer rollout.Authority, lease leaseTerms) rollout.Ports {
	leases := leasesPort{w, lease}
	return rollout.Ports{
		Observer: observerPort{w}, Objects: objectsPort{w}, StatefulSets: setsPort{w}, Pods: PodsPort{w},
		Records: recordsPort{w}, Leases: leases, Fence: fencePort{leases}, Evictions: evictionsPort{w}, Authority: nameServer,
		Credentials: credentialsPort{w}, Certificates: CertificatesOf(w), Files: CertificatesOf(w), HandingOn: CertificatesOf(w),
		Faults: faultsPort{w, &sync.Map{}}, Removal: removalPort{w}, MemberLists: listsPort{w}, Now: w.Now,
		Volumes: volumesPort{w}, Disposal: volumesPort{w}, Withdrawal: withdrawalPort{w}, Resizing: resizingPort{w},
		Own: CertificatesOf(w), Retention: volumesPort{w}, Deletions: removalPort{w},
	}
}
