package session

import (
	"context"
	"net"

	"quorate.dev/quorate/cmd/internal/issuing"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
)

// CertificatesOf returns the service that issues and checks a deployment's certificates.
func CertificatesOf(w *Clusters) issuing.Certificates {
	keepers := map[string]issuing.Keeper{}
	for name, c := range w.ByName {
		keepers[name] = c
	}
	return issuing.Of(issuing.Deployment{
		Topology: regions.Staying(w.Topology), Profile: w.Profile, Scopes: w.Scopes, Keepers: keepers, Now: w.Now,
		ReadOnly: w.Given.ReadOnly, Input: w.Input, Exec: PodsPort{w}.Exec, Authority: &w.authority,
		Look: func(ctx context.Context) ([]planner.Observation, error) { return w.Observe(ctx, false) },
		Dial: func(ctx context.Context, id regions.ReplicaID, port int) (net.Conn, error) {
			c, scope := w.at(id.Cluster)
			return c.DialPod(ctx, scope.Namespace, kube.NameServerPod{Name: id.Pod()}, port)
		},
	})
}

// AskCA makes observations always determine which clusters store the CA and which CA the replicas trust.
func AskCA(w *Clusters) { w.asksCA = true }

func (w *Clusters) askCA(ctx context.Context, observed []planner.Observation) {
	w.Given.CA = planner.CA{}
	if w.Topology.IssuesCertificates() && (w.asksCA || planner.AsksCA(planner.Staying(w.Input(observed)))) {
		w.Given.CA = CertificatesOf(w).FindCA(ctx, observed)
	}
}

// Rotate makes later plans rotate the certificates or their CA, and observes the clusters again. next is an optional user-provided CA,
// which must be able to issue all required certificates.
func (w *Clusters) Rotate(ctx context.Context, rotation planner.Rotation, next *certificates.CA) ([]planner.Observation, error) {
	if next != nil {
		if err := CertificatesOf(w).Suits(next); err != nil {
			return nil, err
		}
	}
	w.Given.Rotation, w.authority.Next = rotation, next
	return w.Observe(ctx, true)
}
