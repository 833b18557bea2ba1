// Package access knows which rights at an API server each use of quorate needs, no more and no less, and prints them as RBAC
// objects. It derives them from the overlay that is applied.
package access

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// Mode is a use of quorate.
type Mode string

// The modes, each with all rights of the one before it, except Preflight, Probe, SQL and those of DNS.
const (
	ReadOnly Mode = "read-only" // status, and plan without dry runs: nothing but reading
	Plan     Mode = "plan"      // plan with server-side dry runs, which the API server authorizes as the writes that they try
	Apply    Mode = "apply"     // everything that a run does
	Drill    Mode = "drill"     // what a drill breaks and repairs again
	Destroy  Mode = "destroy"   // removing a deployment from its clusters
	// DestroyData is that, and deleting its data.
	DestroyData Mode = "destroy-data"
	Preflight   Mode = "preflight"  // the checks before an installation, which look at the whole cluster
	Probe       Mode = "probe"      // those checks, and a look at the network from inside pods
	DNSServe    Mode = "dns-serve"  // dns serve outside the clusters, dns records, plan and apply
	DNSSync     Mode = "dns-sync"   // dns sync, which needs the Lease only in its home cluster
	DNSVerify   Mode = "dns-verify" // dns verify --from-clusters
	DNSStub     Mode = "dns-stub"   // dns stub, which writes to the cluster's own DNS
	SQL         Mode = "sql"        // sql: the database's client in a replica, and nothing else
	// Volumes comes in addition to Apply or DestroyData: keeping the disks that replicas give up, and deleting them. Volumes belong to no
	// namespace, so no other mode may write them.
	Volumes Mode = "volumes"
	// Resize comes in addition to Apply: enlarging volumes, and making StatefulSets anew around their pods.
	Resize Mode = "resize"
)

// Modes returns all modes, ordered by what they may do.
func Modes() []Mode {
	return []Mode{
		ReadOnly, Plan, Apply, Drill, Destroy, DestroyData, Volumes, Resize, Preflight, Probe, DNSServe, DNSSync, DNSVerify, DNSStub, SQL,
	}
}

// Site is the part of a deployment in one cluster.
type Site struct {
	Deployment string
	Namespace  string
	// Objects are those of the overlay. Objects without a namespace are cluster-scoped.
	Objects []map[string]any
	// Owned are objects of the recorded inventory that a run may have to remove, in addition to those of the overlay.
	Owned []regions.ObjectRef
	// Inside: the name server for the zone runs inside the clusters. Others are the clusters except this one.
	Inside bool
	Others []string
	// Secure: the replicas' pods mount certificates. BringsCertificates: others than quorate issue them. KeepsCA: this cluster
	// keeps the key that signs them.
	Secure, BringsCertificates, KeepsCA bool
	// OwnCertificates: they spread with certificates from the user's own manifests.
	OwnCertificates bool
	// CertificatesIssued are the files for each of which cert-manager fills a Secret.
	CertificatesIssued []string
	// CertificatesHandedOn: the pods mount other Secrets, which quorate fills from those of cert-manager.
	CertificatesHandedOn bool
	// Serves: a run answers for the zone from its own process, or writes the records to a primary.
	Serves bool
	// ListsMembers: runs write the list from which replicas with empty disks learn of the others.
	ListsMembers bool
	// Execs: the profile has commands that run in replicas.
	Execs bool
	// AsksZoneCopy: replicas learn their zones from labels that the API server copies to pods.
	AsksZoneCopy bool
	// CreatesNamespace: the namespace does not exist yet.
	CreatesNamespace bool
	// Leaves: the topology's file no longer has the cluster.
	Leaves bool
	// Recorded: the deployment has a record here, so there is no need to look for it elsewhere.
	Recorded bool
}

// Need is one right and what it is for. If an Optional one is missing, quorate does without it and says so.
type Need struct {
	regions.Right
	Why      string
	Optional bool
}

// Needs returns the rights that a mode needs in one cluster, sorted and without duplicates.
func Needs(mode Mode, s Site) []Need {
	b := &needs{site: s}
	if add, alone := map[Mode]func(){SQL: b.client, Volumes: b.keptDisks, Resize: b.resize}[mode]; alone {
		add() // these need to know nothing of the cluster
		return b.sorted()
	}
	b.identify()
	if s.Leaves && mode == Apply {
		b.leave()
		return b.sorted()
	}
	switch mode {
	case DNSServe, DNSStub, DNSSync, DNSVerify:
		b.names(mode)
	case Preflight, Probe:
		b.preflight(mode)
	case ReadOnly:
		b.read()
	case Plan:
		b.read()
		b.secret()
		b.write(false)
	case Apply:
		b.read()
		b.secret()
		b.write(true)
		b.run()
	case Drill:
		b.drill()
	case Destroy:
		b.destroy()
	case DestroyData:
		b.destroyData()
	default:
	}
	return b.sorted()
}

// preflight adds what the checks of a cluster need, from outside or from inside.
func (b *needs) preflight(mode Mode) {
	b.state()
	b.clusterResources()
	b.whichDNS()
	if mode == Probe {
		b.probe()
	}
}

// names adds what the modes of DNS need.
func (b *needs) names(mode Mode) {
	b.state()
	if mode == DNSStub {
		b.clusterDNS()
		return
	}
	b.slices()
	switch mode {
	case DNSSync:
		b.election()
	case DNSVerify:
		b.look()
	default:
	}
}

// Missing returns the needs whose rights are lacking, except optional ones.
func Missing(needs []Need, lacking []regions.Right) []Need {
	var out []Need
	for _, n := range needs {
		if !n.Optional && slices.Contains(lacking, n.Right) {
			out = append(out, n)
		}
	}
	return out
}

// Rights returns only the rights.
func Rights(needs []Need) []regions.Right {
	out := make([]regions.Right, 0, len(needs))
	for _, n := range needs {
		out = append(out, n.Right)
	}
	return out
}
