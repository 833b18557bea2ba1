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

// SandboxMark is the ConfigMap in kube-system by which a sandbox cluster says that nothing
// in it is real.
const SandboxMark = "quorate-sandbox"

// Scope is the part of a deployment that is in one cluster.
type Scope struct {
	Deployment string
	Namespace  string
	Region     string
	Pools      []string // the StatefulSets' names
	// Container is the database's container; empty: the pod's first.
	Container string
	// AskZoneCopy: find out whether the API server copies zones to pods (ClusterState.ZoneCopy). If no pod of the
	// deployment shows it, that takes a dry run of a pod.
	AskZoneCopy bool
	// Wanted returns the objects that are about to be applied, and may wait for them; nil: none are.
	Wanted func() []map[string]any
	// ReadOnly: nothing but GET may be sent.
	ReadOnly bool
	// TakeFrom are the field managers that are to own nothing of what is applied any more: those of the tools that made the
	// objects, when a deployment is adopted. See Relieve.
	TakeFrom []string
	// Authority is what to know about the name server inside the cluster; nil: there is none inside.
	Authority *NameServerScope
	// Certificates says how much to look at of the certificates of the replicas.
	Certificates CertificatesLook
	// CertificatesBrought: others than quorate fill their Secret.
	CertificatesBrought bool
	// CertificatesIssued are the files for which cert-manager fills a Secret each; none if one Secret has them all.
	CertificatesIssued []string
	// CertificatesIssuer is the issuer that cert-manager asks for them.
	CertificatesIssuer regions.Issuer
	// CertificatesHandedOn: the replicas' pods mount Secrets that quorate fills from those of cert-manager.
	CertificatesHandedOn bool
	// MemberList: runs write a list of the database's members, which is read too.
	MemberList bool
	// Holder is the cluster whose name server a token of this one is for. Empty: the token is of the account that all clusters share.
	Holder string
}

// CertificatesLook is how much of a deployment's certificates is looked at.
type CertificatesLook int

// What is looked at. Only those who may issue certificates ask for the Secret.
const (
	CertificatesNone    CertificatesLook = iota // quorate issues none
	CertificatesPublic                          // what everybody may know
	CertificatesMounted                         // and whether the pods get what quorate gives them; no key is read
	CertificatesWhole                           // and those of others, with their keys
)

// observer looks at a deployment in its cluster.
type observer struct {
	*connection
	basics      basics
	workloads   workloads
	records     records
	leases      leases
	nameServers nameServers
	issued      certificateStore
}

// Observe reads the deployment's state in this cluster, every part fresh and consistent (lists at the latest
// resourceVersion), and all parts at once. Some parts are left out, and named in NotLooked, if they may not be read: nodes,
// volumes, ConfigMaps in other namespaces, and the Secret of the name server's credentials. Any other part that cannot be
// read is an error: Unreachable, Forbidden, or several.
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

// lookFurther reads what only some states call for: where replicas could run, what becomes of their volumes, why pods are missing,
// and why volumes do not grow.
func (o observer) lookFurther(ctx context.Context, scope Scope, f facts, l listing, state *regions.ClusterState) error {
	state.APIServer = apiServer(o.config)
	var gone map[string]string
	// The others write into the state meanwhile.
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

// notLooked notes what could not be looked at.
func notLooked(state *regions.ClusterState, looked map[string]bool) {
	for what, done := range looked {
		if !done {
			state.NotLooked = append(state.NotLooked, what)
		}
	}
	slices.Sort(state.NotLooked)
}

// otherRecords are the records in this cluster beside the scope's own.
type otherRecords struct {
	namespaces []string            // of the same deployment: its namespace was changed in the topology
	neighbours []regions.Neighbour // of other deployments
	looked     bool                // false if ConfigMaps may not be listed in all namespaces
}

// otherRecords finds the records of all deployments by their label.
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
		return nil // a ConfigMap of an overlay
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
