package kube

import (
	"cmp"
	"context"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// SandboxConfigMapName is the ConfigMap in kube-system that marks a cluster as a sandbox.
const SandboxConfigMapName = "quorate-sandbox"

// Scope identifies the part of a deployment that is in one cluster, and what to read of it.
type Scope struct {
	Deployment string
	Namespace  string
	Region     string
	Pools      []string // the StatefulSets' names
	ReadPool   string   // the one of them that holds the read replicas, if any
	// Container is the database container. It defaults to the pod's first container.
	Container string
	// AskZoneCopy checks whether the API server copies node zone labels to pods (ClusterState.ZoneCopy). That takes a pod dry run unless
	// an existing pod has the label.
	AskZoneCopy bool
	// Desired returns the objects that are about to be applied, and may block until they are built. It may be nil.
	Desired func() []map[string]any
	// ReadOnly allows only GET requests.
	ReadOnly bool
	// TakeFrom lists the field managers to remove when a deployment is adopted. See RemoveFieldManagers.
	TakeFrom []string
	// DNSServer describes the in-cluster DNS server. It is nil if there is none.
	DNSServer *DNSServerScope
	// Certificates selects how much of the replicas' certificates is read.
	Certificates CertificateReadLevel
	// CertificatesProvided means that the certificates are user-provided instead of issued by quorate.
	CertificatesProvided bool
	// CertificatesIssued lists the certificates that cert-manager issues, each in its own Secret. It is empty if one Secret holds them
	// all.
	CertificatesIssued []string
	// CertificatesIssuer is the cert-manager issuer of those certificates.
	CertificatesIssuer regions.Issuer
	// CertificatesHandedOn means that the pods mount Secrets that quorate copies from those of cert-manager.
	CertificatesHandedOn bool
	// MemberList means that the deployment has a member list ConfigMap, which is read too.
	MemberList bool
	// LoadBalancers means that the replicas' load balancer Services are read and watched. Without it, they are read only if the state
	// ConfigMap shows that there may be some.
	LoadBalancers bool
	// Proxies means that the deployment has proxies, which are read too.
	Proxies bool
	// Webhook describes the eviction webhook, like DNSServer. It is nil if there is none.
	Webhook *DNSServerScope
	// Schedules describes the schedules and the monitor, like DNSServer. It is nil if they are not read.
	Schedules *DNSServerScope
	// isWebhook and task select another holder of tokens than the DNS server (token_holders.go).
	isWebhook bool
	task      string
	// Holder is the cluster whose DNS server will use an issued token. If it is empty, the token is for the shared ServiceAccount.
	Holder string
}

// CertificateReadLevel is how much of a deployment's certificates is read.
type CertificateReadLevel int

// Each level includes the previous one. Only commands that may issue certificates read Secrets.
const (
	CertificatesNone     CertificateReadLevel = iota // the deployment has no certificates
	CertificatesPublic                               // the public ConfigMap
	CertificatesMounted                              // also the metadata of the mounted Secrets
	CertificatesWithKeys                             // also user-provided Secrets, including their keys
)

// stateObserver reads a deployment's state in one cluster.
type stateObserver struct {
	*connection
	info            clusterInfoReader
	workloads       workloadReader
	stateConfigMaps stateStore
	leases          leaseClient
	dnsServers      dnsServerReader
	certs           certificateStore
}

// Observe reads the deployment's state in this cluster with concurrent, consistent reads. If access to nodes, PVs, ConfigMaps in other
// namespaces or the DNS server's credentials is forbidden, they are omitted and listed in Forbidden. Any other failure is an error:
// Unreachable, Forbidden, or several of them.
func (o stateObserver) Observe(ctx context.Context, scope Scope) (regions.ClusterState, error) {
	var info clusterInfo
	var objects workloadObjects
	var record regions.StateConfigMap
	var lease *regions.LeaseState
	var others otherDeployments
	var dnsServer *regions.DNSServerState
	credentialsReadable := true
	var certificates *regions.CertificatesState
	var memberList *regions.MemberList
	var memberListErr error
	var services loadBalancerServices
	var proxies *appsv1.Deployment
	var webhook *regions.EvictionWebhookState
	var tasks *regions.SchedulesState
	err := runConcurrently(
		func() (err error) { tasks, err = o.dnsServers.credentials.readSchedulesState(ctx, scope); return err },
		func() (err error) { webhook, err = o.dnsServers.readWebhookState(ctx, scope); return err },
		func() (err error) { proxies, err = o.getProxyDeployment(ctx, scope); return err },
		func() error {
			memberList, memberListErr = memberListStore{o.connection}.readMemberList(ctx, scope)
			return nil
		},
		func() (err error) { certificates, err = o.certs.readCertificateState(ctx, scope); return err },
		func() (err error) { info, err = o.info.readClusterInfo(ctx, scope); return err },
		func() (err error) { objects, err = o.workloads.listWorkloads(ctx, scope.Namespace); return err },
		func() (err error) {
			record, err = o.stateConfigMaps.ReadState(ctx, scope.Namespace, scope.Deployment)
			if err == nil && (scope.LoadBalancers || record.LoadBalancers != nil) {
				services, err = loadBalancerClient{o.connection}.readLoadBalancers(ctx, scope)
			}
			return err
		},
		func() (err error) {
			lease, err = o.leases.readLeaseState(ctx, scope.Namespace, regions.StateConfigMapName(scope.Deployment))
			return err
		},
		func() (err error) { others, err = o.findOtherDeployments(ctx, scope); return err },
		func() (err error) {
			dnsServer, credentialsReadable, err = o.dnsServers.readDNSServerState(ctx, scope)
			return err
		},
	)
	if err != nil {
		return regions.ClusterState{Cluster: o.name, Region: scope.Region}, err
	}
	state := buildClusterState(o.name, scope, info, objects)
	// A watch omits this, because its nodes can be outdated.
	state.MarkPodsOnUnreachableNodes()
	if apierrors.IsForbidden(memberListErr) && state.RunsWithoutMemberList(scope.Deployment) { // its roles need no access to the list
		memberList, memberListErr = nil, nil
	}
	if err := cmp.Or(memberListErr, o.addDiagnostics(ctx, scope, info, objects, &state)); err != nil {
		return regions.ClusterState{Cluster: o.name, Region: scope.Region}, err
	}
	state.Stored, state.Lease, state.DNSServer, state.Certificates = record, lease, dnsServer, certificates
	state.ElsewhereNamespaces, state.Neighbours, state.MemberList = others.namespaces, others.neighbours, memberList
	state.LoadBalancers, state.ForeignServices, state.Proxies = services.own, services.foreign, toProxiesState(scope, proxies, objects.pods)
	state.Webhook, state.Schedules = webhook, tasks
	o.addDeploymentProblems(ctx, scope, objects.pods, &state, proxies)
	state.MarkRetainedInPlace()
	recordUnreadableResources(&state, map[string]bool{
		regions.UnreadOtherNamespaces: others.readable,
		regions.UnreadDNSCredentials:  credentialsReadable,
	})
	if scope.AskZoneCopy {
		state.ZoneCopy, state.ZoneCopyUnknown = o.detectZoneLabelCopy(ctx, scope, info, objects)
	}
	return state, nil
}

// addDiagnostics adds details that need further requests only in some states: schedulability, reclaim policies, the PVs' nodes, and the
// Events of pods and PVCs.
func (o stateObserver) addDiagnostics(ctx context.Context, s Scope, ci clusterInfo, l workloadObjects, state *regions.ClusterState) error {
	state.APIServer = redactedAPIServerURL(o.config)
	if o.skipDiagnostics {
		return nil
	}
	var placements map[string]pvPlacement
	// Take a copy, because the other tasks modify state concurrently.
	before := regions.ClusterState{
		Cluster: state.Cluster, StatefulSets: state.StatefulSets, Pods: slices.Clone(state.Pods), PVCs: slices.Clone(state.PVCs),
	}
	err := runConcurrently(
		func() error { return o.addSchedulability(ctx, s, ci, l, state) },
		func() error { return o.addReclaimPolicies(ctx, state.PVCs) },
		func() (err error) { placements, err = o.findPVPlacements(ctx, ci, before); return err },
	)
	for i := range state.PVCs {
		c, p := &state.PVCs[i], placements[state.PVCs[i].Name]
		c.NodeGone, c.OnlyNode, c.Movable = p.nodeGone, p.onlyNode, p.movable
	}
	if err == nil {
		addEvents(state, o.workloads.listSelectedEvents(ctx, s.Namespace, neededEvents(state)))
		o.workloads.addResizeEvents(ctx, l, state)
	}
	return err
}

func recordUnreadableResources(state *regions.ClusterState, readable map[string]bool) {
	for what, done := range readable {
		if !done {
			state.Forbidden = append(state.Forbidden, what)
		}
	}
	slices.Sort(state.Forbidden)
}

// otherDeployments summarises the state ConfigMaps in this cluster other than the scope's own.
type otherDeployments struct {
	namespaces []string                      // other namespaces of the same deployment, left over from a namespace change
	neighbours []regions.ColocatedDeployment // other deployments
	readable   bool                          // false if listing ConfigMaps in all namespaces is forbidden
}

// findOtherDeployments finds all state ConfigMaps by their label.
func (o stateObserver) findOtherDeployments(ctx context.Context, scope Scope) (otherDeployments, error) {
	if o.skipDiagnostics {
		return otherDeployments{}, nil
	}
	var list *corev1.ConfigMapList
	err := o.doRead(ctx, "list state ConfigMaps in all namespaces", func(ctx context.Context) (err error) {
		list, err = o.clientset.CoreV1().ConfigMaps(metav1.NamespaceAll).List(ctx, metav1.ListOptions{
			LabelSelector: managedByLabel + "=" + ManagerQuorate,
		})
		return err
	})
	switch {
	case apierrors.IsForbidden(err):
		return otherDeployments{}, nil
	case err != nil:
		return otherDeployments{}, err
	}
	out := otherDeployments{readable: true}
	for i := range list.Items {
		if err := out.addConfigMap(o.stateConfigMaps, scope, &list.Items[i]); err != nil {
			return otherDeployments{}, err
		}
	}
	slices.Sort(out.namespaces)
	slices.SortFunc(out.neighbours, func(a, b regions.ColocatedDeployment) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Deployment, b.Deployment))
	})
	return out, nil
}

func (o *otherDeployments) addConfigMap(store stateStore, scope Scope, stored *corev1.ConfigMap) error {
	deployment, hasStatePrefix := strings.CutPrefix(stored.Name, regions.StateConfigMapName(""))
	switch {
	case !hasStatePrefix || stored.Data[stateKeyDatabase] == "":
		return nil // not a state ConfigMap
	case deployment == scope.Deployment:
		if stored.Namespace != scope.Namespace {
			o.namespaces = append(o.namespaces, stored.Namespace)
		}
		return nil
	}
	record, err := store.decodeState(stored)
	if err != nil {
		return err
	}
	o.neighbours = append(o.neighbours, regions.ColocatedDeployment{
		Deployment: deployment, Namespace: stored.Namespace, Zone: record.Database.Zone,
	})
	return nil
}
