package kube

import (
	"cmp"
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// SandboxMark is the ConfigMap in kube-system that marks a cluster as a sandbox.
const SandboxMark = "quorate-sandbox"

// Scope identifies the part of a deployment that is in one cluster, and what to read of it.
type Scope struct {
	Deployment string
	Namespace  string
	Region     string
	Pools      []string // the StatefulSets' names
	// Container is the database container. It defaults to the pod's first container.
	Container string
	// AskZoneCopy checks whether the API server copies node zone labels to pods (ClusterState.ZoneCopy). That takes a pod dry run unless
	// an existing pod has the label.
	AskZoneCopy bool
	// Wanted returns the objects that are about to be applied, and may block until they are built. It may be nil.
	Wanted func() []map[string]any
	// ReadOnly allows only GET requests.
	ReadOnly bool
	// TakeFrom lists the field managers to remove when a deployment is adopted. See RemoveFieldManagers.
	TakeFrom []string
	// Authority describes the in-cluster DNS server. It is nil if there is none.
	Authority *NameServerScope
	// Certificates selects how much of the replicas' certificates is read.
	Certificates CertificatesLook
	// CertificatesBrought means that the certificates are user-provided instead of issued by quorate.
	CertificatesBrought bool
	// CertificatesIssued lists the certificates that cert-manager issues, each in its own Secret. It is empty if one Secret holds them
	// all.
	CertificatesIssued []string
	// CertificatesIssuer is the cert-manager issuer of those certificates.
	CertificatesIssuer regions.Issuer
	// CertificatesHandedOn means that the pods mount Secrets that quorate copies from those of cert-manager.
	CertificatesHandedOn bool
	// MemberList means that the deployment has a member list ConfigMap, which is read too.
	MemberList bool
	// Holder is the cluster whose DNS server will use an issued token. If it is empty, the token is for the shared ServiceAccount.
	Holder string
}

// CertificatesLook is how much of a deployment's certificates is read.
type CertificatesLook int

// Each level includes the previous one. Only commands that may issue certificates read Secrets.
const (
	CertificatesNone    CertificatesLook = iota // the deployment has no certificates
	CertificatesPublic                          // the public ConfigMap
	CertificatesMounted                         // also the metadata of the mounted Secrets
	CertificatesWhole                           // also user-provided Secrets, including their keys
)

// observer reads a deployment's state in one cluster.
type observer struct {
	*connection
	basics      basics
	workloads   workloads
	records     records
	leases      leases
	nameServers nameServers
	issued      certificateStore
}

// Observe reads the deployment's state in this cluster with concurrent, consistent reads. If access to nodes, PVs, ConfigMaps in other
// namespaces or the DNS server's credentials is forbidden, they are omitted and listed in NotLooked. Any other failure is an error:
// Unreachable, Forbidden, or several of them.
func (o observer) Observe(ctx context.Context, scope Scope) (regions.ClusterState, error) {
	var facts facts
	var listing listing
	var record regions.Record
	var lease *regions.LeaseState
	var others otherRecords
	var nameServer *regions.NameServerState
	credentialsLooked := true
	var certificates *regions.CertificatesState
	var list *regions.MemberList
	err := together(
		func() (err error) { list, err = memberLists{o.connection}.readMemberList(ctx, scope); return err },
		func() (err error) { certificates, err = o.issued.certificates(ctx, scope); return err },
		func() (err error) { facts, err = o.basics.facts(ctx, scope); return err },
		func() (err error) { listing, err = o.workloads.list(ctx, scope.Namespace); return err },
		func() (err error) {
			record, err = o.records.ReadRecord(ctx, scope.Namespace, scope.Deployment)
			return err
		},
		func() (err error) {
			lease, err = o.leases.readLease(ctx, scope.Namespace, regions.RecordName(scope.Deployment))
			return err
		},
		func() (err error) { others, err = o.otherRecords(ctx, scope); return err },
		func() (err error) {
			nameServer, credentialsLooked, err = o.nameServers.nameServer(ctx, scope)
			return err
		},
	)
	if err != nil {
		return regions.ClusterState{Cluster: o.name, Region: scope.Region}, err
	}
	state := assemble(o.name, scope, facts, listing)
	if err := o.lookFurther(ctx, scope, facts, listing, &state); err != nil {
		return regions.ClusterState{Cluster: o.name, Region: scope.Region}, err
	}
	state.Record, state.Lease, state.Authority, state.Certificates = record, lease, nameServer, certificates
	state.ElsewhereNamespaces, state.Neighbours, state.MemberList = others.namespaces, others.neighbours, list
	state.SetAsideLeft()
	notLooked(&state, map[string]bool{regions.NotLookedElsewhere: others.looked, regions.NotLookedCredentials: credentialsLooked})
	if scope.AskZoneCopy {
		state.ZoneCopy, state.ZoneCopyUnknown = o.zoneCopy(ctx, scope, facts, listing)
	}
	return state, nil
}

// lookFurther adds details that need further requests only in some states: schedulability, reclaim policies, missing nodes, pod creation
// failures and volume expansion failures.
func (o observer) lookFurther(ctx context.Context, scope Scope, f facts, l listing, state *regions.ClusterState) error {
	state.APIServer = apiServer(o.config)
	var gone map[string]string
	// Take a copy, because the other tasks modify state concurrently.
	before := regions.ClusterState{
		Cluster: state.Cluster, StatefulSets: state.StatefulSets, Pods: slices.Clone(state.Pods), Claims: slices.Clone(state.Claims),
	}
	err := together(
		func() error { return o.returns(ctx, scope, f, l, state) },
		func() error { return o.reclaims(ctx, state.Claims) },
		func() (err error) { gone, err = o.stranded(ctx, f, before); return err },
	)
	for i := range state.Claims {
		state.Claims[i].NodeGone = gone[state.Claims[i].Name]
	}
	if sets := lacking(state); err == nil && len(sets) > 0 {
		explain(sets, o.workloads.createFailures(ctx, scope.Namespace))
	}
	if err == nil {
		o.workloads.explainResizes(ctx, l, state)
	}
	return err
}

func notLooked(state *regions.ClusterState, looked map[string]bool) {
	for what, done := range looked {
		if !done {
			state.NotLooked = append(state.NotLooked, what)
		}
	}
	slices.Sort(state.NotLooked)
}

// otherRecords summarises the state ConfigMaps in this cluster other than the scope's own.
type otherRecords struct {
	namespaces []string            // other namespaces of the same deployment, left over from a namespace change
	neighbours []regions.Neighbour // other deployments
	looked     bool                // false if listing ConfigMaps in all namespaces is forbidden
}

// otherRecords finds all state ConfigMaps by their label.
func (o observer) otherRecords(ctx context.Context, scope Scope) (otherRecords, error) {
	var list *corev1.ConfigMapList
	err := o.read(ctx, "list state ConfigMaps in all namespaces", func(ctx context.Context) (err error) {
		list, err = o.clientset.CoreV1().ConfigMaps(metav1.NamespaceAll).List(ctx, metav1.ListOptions{
			LabelSelector: managedByLabel + "=" + ManagerQuorate,
		})
		return err
	})
	switch {
	case apierrors.IsForbidden(err):
		return otherRecords{}, nil
	case err != nil:
		return otherRecords{}, err
	}
	out := otherRecords{looked: true}
	for i := range list.Items {
		if err := out.add(o.records, scope, &list.Items[i]); err != nil {
			return otherRecords{}, err
		}
	}
	slices.Sort(out.namespaces)
	slices.SortFunc(out.neighbours, func(a, b regions.Neighbour) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Deployment, b.Deployment))
	})
	return out, nil
}

func (o *otherRecords) add(records records, scope Scope, stored *corev1.ConfigMap) error {
	deployment, isRecord := strings.CutPrefix(stored.Name, regions.RecordName(""))
	switch {
	case !isRecord || stored.Data[keyDatabase] == "":
		return nil // not a state ConfigMap
	case deployment == scope.Deployment:
		if stored.Namespace != scope.Namespace {
			o.namespaces = append(o.namespaces, stored.Namespace)
		}
		return nil
	}
	record, err := records.decodeRecord(stored)
	if err != nil {
		return err
	}
	o.neighbours = append(o.neighbours, regions.Neighbour{
		Deployment: deployment, Namespace: stored.Namespace, Zone: record.Database.Zone,
	})
	return nil
}
