package session

import (
	"cmp"
	"context"
	"fmt"
	"net"

	"quorate.dev/quorate/cmd/internal/certissuer"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
)

// NewCertificateIssuer returns the service that issues and checks a deployment's certificates.
func NewCertificateIssuer(w *Clusters) certissuer.Issuer {
	keepers := map[string]certissuer.CertificateStore{}
	for name, c := range w.ByName {
		if keepers[name] = c; w.EphemeralCA != nil {
			keepers[name] = ephemeralCAStore{c, w.EphemeralCA}
		}
	}
	return certissuer.New(certissuer.Deployment{
		Topology: regions.WithoutRemovedClusters(w.Topology), Profile: w.Profile, Scopes: w.Scopes, Stores: keepers, Now: w.Now,
		ReadOnly: w.PartialInput.ReadOnly, PlanInput: w.PlanInput, Exec: PodsPort{w}.Exec, CA: &w.caState,
		OnlyCAOf: w.ownCluster(),
		Observe:  func(ctx context.Context) ([]planner.Observation, error) { return w.Observe(ctx, false) },
		Dial: func(ctx context.Context, id regions.ReplicaID, port int) (net.Conn, error) {
			c, scope := w.clientAndScope(id.Cluster)
			return c.DialPod(ctx, scope.Namespace, kube.DNSServerPod{Name: id.Pod()}, port)
		},
	})
}

// EnableCADiscovery makes observations always determine which clusters store the CA and which CA the replicas trust.
func EnableCADiscovery(w *Clusters) { w.alwaysDiscoverCA = true }

func (w *Clusters) discoverCAIfNeeded(ctx context.Context, observed []planner.Observation) {
	w.PartialInput.CA = planner.CA{}
	if w.Topology.IssuesCertificates() && (w.alwaysDiscoverCA ||
		planner.NeedsCAStatus(planner.WithoutRemovedClusters(w.PlanInput(observed)))) {
		w.PartialInput.CA = NewCertificateIssuer(w).FindCA(ctx, observed)
	}
}

// RequestCertRotation makes later plans rotate the certificates or their CA, and observes the clusters again. next is an optional
// user-provided CA, which must be able to issue all required certificates.
func (w *Clusters) RequestCertRotation(ctx context.Context, r planner.Rotation, next *certificates.CA) ([]planner.Observation, error) {
	if next != nil {
		if err := NewCertificateIssuer(w).ValidateUserCA(next); err != nil {
			return nil, err
		}
	}
	w.PartialInput.Rotation, w.caState.Next = r, next
	return w.Observe(ctx, true)
}

// UseSavedCA makes a restore or recovery issue the certificates from a saved CA. It never replaces a CA that a cluster stores.
func (w *Clusters) UseSavedCA(ctx context.Context, saved *certificates.CA, observed []planner.Observation) error {
	if err := NewCertificateIssuer(w).ValidateUserCA(saved); err != nil {
		return err
	}
	w.caState.Saved, w.alwaysDiscoverCA = saved, true
	w.discoverCAIfNeeded(ctx, planner.WithoutRemovedClusters(w.PlanInput(observed)).Observed)
	switch ca := w.PartialInput.CA; {
	case ca.Supplied:
		return nil
	case ca.Retained == "":
		return fmt.Errorf("cannot compare the saved CA with the clusters' CA (nothing was changed): %s", cmp.Or(ca.Problem, ca.Unread))
	default:
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("--ca-certificate: %s already stores a different CA", ca.RetainedIn[0])),
			"re-run the command without --ca-certificate and --ca-key. To switch to the saved CA afterwards, pass them to `quorate "+
				"certs rotate --ca`")
	}
}
