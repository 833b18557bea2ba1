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

// Clusters are a deployment's clusters, ready to be asked.
type Clusters struct {
	*Deployment
	Looking
	Running
	ByName map[string]*kube.Cluster
	Scopes map[string]kube.Scope
	Now    Clock
	Log    *slog.Logger
	// Narration is where waits say what they wait for.
	Narration io.Writer
	// NoEndpoints names the API servers whose address the pods of other clusters cannot be given, if a name server inside
	// the clusters needs it.
	NoEndpoints error
	// Given is the part of a plan's input for which the operator and the clusters were asked: what the command line says,
	// and answers to questions. Input adds the rest.
	Given       planner.Input
	replication replication
	authority   issuing.Authority
	leavers     leavers
	kubelets    sync.Map // what they said, by cluster and node
}

// Looking says how the clusters are looked at.
type Looking struct {
	// RunsPrograms: programs that the topology names may be run, if a plan depends on what they say. That is so for those
	// who run a plan, and not for those who only look: perhaps nobody has read the topology yet.
	RunsPrograms bool
	// Patience is how long looking at one cluster may take; zero: as long as its requests may.
	Patience time.Duration
	// Surveys: the API servers are also asked for what a plan does not need to know every time.
	Surveys bool
	// built waits for the overlays and tells whether they are there; nil: they are.
	built        func() bool
	countsVoters bool // the database is asked for its voters even if nothing is compared
	asksCA       bool // it is found out who keeps the certificate authority, whatever is planned
}

// Running says what a run is for, and how it ends.
type Running struct {
	// Aside: the run does not bring the clusters closer to the topology, so it does not show whether the topology works, or is wanted.
	Aside bool
	// TakesBack is set if the run is a rollback: the digest of the StatefulSets that it goes back from.
	TakesBack string
	// Back is what the run goes back to by itself if it fails; nil: nobody asked for that.
	Back *Seen
	// Drilled is what the run measures, if it is a drill; nil: it is none.
	Drilled *Drilled
	// GoesOn tells a run whether the others can go on without a cluster that has fallen silent (rollout.Work).
	GoesOn func(ctx context.Context, silent string) bool
	// ByHand: the run only says that they can, since a person has to start the command again.
	ByHand bool
}

// connect makes a client for every cluster, without speaking to any.
func (s *Session) connect(d *Deployment) (*Clusters, error) {
	d = d.with(nil) // who leaves is for the look to find out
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
	w.Aside = s.Given.LoseDisk != regions.ReplicaID{} // the run is about that alone
	w.scopeNameServer()
	w.leavers.reach = func(l regions.Leaver) error { return w.reachLeaver(l.Cluster, s.Kubeconfig, options) }
	return w, nil
}

// reachLeaver makes the client of a leaving cluster. Its context may be gone with it, and then the cluster counts as silent.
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

// scopeOf returns where the deployment is in a cluster, and what is looked at there.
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
	// A set that was made under another locality.zone is seen too, and the plan refuses to leave it behind.
	scope.Pools = append(scope.Pools, d.Topology.FormerPools(c)...)
	return scope
}

// issuedByCertManager returns the files of the certificates that cert-manager issues, each into a Secret of its own.
func (d *Deployment) issuedByCertManager() []string {
	var out []string
	for _, f := range d.Profile.Certificates.Issued {
		if d.Topology.AsksCertManager() {
			out = append(out, f.File)
		}
	}
	return out
}

// scopeNameServer tells every cluster's scope which other clusters the name server inside it watches.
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

// ReadSecrets makes a look read the Secrets in which the clusters keep their credentials. Issuing credentials needs that,
// and so does planning to.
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

// MissCertificates makes a look find out where the pods do not get the certificates that quorate gives them, and whether
// cert-manager has newer ones. It reads no key.
func MissCertificates(w *Clusters) {
	for name, scope := range w.Scopes {
		if scope.Certificates == kube.CertificatesPublic && (!scope.CertificatesBrought || len(scope.CertificatesIssued) > 0) {
			scope.Certificates = kube.CertificatesMounted
			w.Scopes[name] = scope
		}
	}
}

// CloseTunnels ends the connections into pods.
func (w *Clusters) CloseTunnels() {
	for _, c := range w.ByName {
		c.CloseTunnels()
	}
}

// Open loads the deployment and makes its clients, without speaking to any cluster.
func (s *Session) Open(ctx context.Context) (*Clusters, error) {
	d, err := s.Load(ctx)
	if err != nil {
		return nil, err
	}
	return s.connect(d)
}

// container is the database's container.
func (d *Deployment) container() string {
	if d.Topology.Spec.Container != "" {
		return d.Topology.Spec.Container
	}
	return d.Profile.Container
}

// Input returns all that a plan is made from.
func (w *Clusters) Input(observed []planner.Observation) planner.Input {
	in := w.WantedWith(w.Given)
	in.Observed, in.Replication, in.Now, in.GoesBack = observed, w.Replication(), w.Now(), w.TakesBack != ""
	return in
}

// ports binds the engine to the clusters.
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
