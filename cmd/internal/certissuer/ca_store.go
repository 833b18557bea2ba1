package certissuer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
)

// caStore manages the copies of a deployment's CA in its clusters.
type caStore struct{ Issuer }

func (k caStore) casForIssuing(ctx context.Context, cluster string, generation int) (certificates.CAs, error) {
	if k.OnlyCAOf == "" {
		return k.ensureCAsForGeneration(ctx, generation)
	}
	own, err := k.readClusterCA(ctx, k.OnlyCAOf)
	if err := cmp.Or(err, own.unreachable); err != nil {
		return own.stored, err
	}
	current, err := k.Stores[cluster].PublishedCertificates(ctx, k.Scopes[cluster])
	if found := own.stored; err == nil && (found.Present == nil || found.Present.IsKeyLost() ||
		found.IssuingGeneration(generation) != generation || string(found.TrustBundle(generation)) != current.Trusted) {
		err = failure.WithHint(fmt.Errorf("cluster %s does not store the key of the CA that the replicas in %s trust, and a Job does not "+
			"change the CA", k.OnlyCAOf, cluster), "run `quorate certs renew`")
	}
	return own.stored, err
}

// ensureCAsForGeneration returns the CAs that a certificate generation needs, creating and replicating them if necessary. An unreachable
// cluster is an error only if a CA has to be created.
func (k caStore) ensureCAsForGeneration(ctx context.Context, generation int) (certificates.CAs, error) {
	k.CA.mu.Lock()
	defer k.CA.mu.Unlock()
	found, copies, unreachable, err := k.readCACopies(ctx, regions.ClusterNames(k.Topology))
	if err == nil && found.Present == nil {
		if err = unreachable; err == nil {
			found.Present, err = k.initialCA(ctx)
		}
		found.Since = generation - certificates.RotationPhase(generation) // positive if an earlier CA was forgotten
	}
	if err == nil {
		err = k.validateNextCA(found, generation)
	}
	if err == nil {
		found, err = found.AtGeneration(found.IssuingGeneration(generation), func() (*certificates.CA, error) {
			if unreachable != nil {
				return nil, unreachable
			}
			return k.nextCA()
		})
	}
	if err != nil {
		return found, err
	}
	return found, k.replicateCA(ctx, found, copies)
}

// validateNextCA returns an error if the user-provided CA cannot replace the current one.
func (k caStore) validateNextCA(found certificates.CAs, generation int) error {
	next := k.CA.Next
	switch {
	case next == nil:
	case found.Next != nil && !found.Next.Equal(next):
		return errors.New("a rotation to a different CA is still in progress. To resume that rotation, run `quorate certs rotate --ca` " +
			"without --ca-certificate and --ca-key")
	case certificates.RotationPhase(generation) == certificates.PhaseTrustBoth && next.Equal(found.Present):
		return errors.New("the supplied CA is already the current CA. Pass a different CA to --ca-certificate and --ca-key")
	}
	return nil
}

// replicateCA stores the CA in the clusters that should hold it, and updates outdated copies in the others.
func (k caStore) replicateCA(ctx context.Context, found certificates.CAs, copies map[string]certificates.CAs) error {
	content, err := found.SecretData()
	if err != nil {
		return err
	}
	for cluster, stored := range copies {
		if stored.Present == nil && !slices.Contains(k.Topology.CAClusters(), cluster) || stored.Equal(found) {
			continue
		}
		if err := k.Stores[cluster].StoreCA(ctx, k.Topology.Metadata.Name, content); err != nil {
			return fmt.Errorf("cannot copy the CA to %s: %w", cluster, err)
		}
	}
	return nil
}

// readCACopies returns the newest CA and each reachable cluster's copy. Callers pass all clusters, because a topology change can alter
// which of them hold the CA. unreachable joins the errors of the unreachable clusters.
func (k caStore) readCACopies(
	ctx context.Context, names []string,
) (newest certificates.CAs, copies map[string]certificates.CAs, unreachable, err error) {
	results, err := queryClustersInParallel(ctx, names, k.readClusterCA)
	if err != nil {
		return newest, nil, nil, err
	}
	copies = map[string]certificates.CAs{}
	var stored []certificates.CAs
	var storingClusters []string
	for i, cluster := range names {
		if results[i].unreachable != nil {
			unreachable = errors.Join(unreachable, results[i].unreachable)
			continue
		}
		copies[cluster] = results[i].stored
		stored, storingClusters = append(stored, results[i].stored), append(storingClusters, cluster)
	}
	newest, one, other, ok := certificates.NewestCAs(stored)
	if !ok {
		return newest, nil, nil, fmt.Errorf("clusters %s and %s store different CAs in Secret %s. Delete the Secret in the cluster "+
			"whose CA did not issue the replicas' certificates", storingClusters[one], storingClusters[other],
			regions.CASecretName(k.Topology.Metadata.Name))
	}
	return newest, copies, unreachable, nil
}

type caReadResult struct {
	stored      certificates.CAs
	unreachable error
}

func (k caStore) readClusterCA(ctx context.Context, cluster string) (caReadResult, error) {
	content, err := k.Stores[cluster].ReadCA(ctx, k.Topology.Metadata.Name)
	if err != nil {
		err = fmt.Errorf("cannot read the CA: %w", err)
		if _, unreachable := errors.AsType[*kube.Unreachable](err); unreachable {
			return caReadResult{unreachable: err}, nil
		}
		return caReadResult{}, err
	}
	found, err := certificates.ReadCAs(content)
	if err != nil {
		return caReadResult{}, fmt.Errorf("cannot read the CA from Secret %s in %s: %w", regions.CASecretName(k.Topology.Metadata.Name),
			cluster, err)
	}
	return caReadResult{stored: found}, nil
}

// initialCA returns the CA to use if no cluster stores one. It creates a CA if the deployment never had one, or if only volumes remain and
// the operator has confirmed it. During the rotation of a CA whose key is lost, it returns that CA without a key. It re-reads the
// clusters and replicas first, because a second CA would cut the replicas off from each other and from their clients.
func (k caStore) initialCA(ctx context.Context) (*certificates.CA, error) {
	previous, err := k.findCAWithLostKey(ctx)
	if err != nil {
		return nil, err
	}
	if k.CA.Saved != nil {
		return k.CA.Saved, nil
	}
	if previous != "" {
		return certificates.NewKeylessCA(previous)
	}
	return certificates.NewCA(k.Topology.Metadata.Name, k.Now(), rand.Reader)
}

// findCAWithLostKey returns the CA that the replicas trust, if its key is lost and it is being rotated. It returns an error if creating a
// CA is not allowed.
func (k caStore) findCAWithLostKey(ctx context.Context) (previous string, err error) {
	observed, err := k.Observe(ctx)
	if err != nil {
		return "", err
	}
	in := k.PlanInput(observed)
	in.CA = k.FindCA(ctx, observed)
	return planner.CheckCACreation(in)
}

// readReachableCertificates returns the certificate state of the reachable clusters. It fails if none is reachable.
func (k caStore) readReachableCertificates(ctx context.Context) ([]regions.ClusterState, error) {
	type result struct {
		states []regions.ClusterState
		err    error
	}
	results, _ := queryClustersInParallel(ctx, regions.ClusterNames(k.Topology), func(ctx context.Context, cluster string) (result, error) {
		states, err := k.readCertificateStates(ctx, []string{cluster})
		return result{states, err}, nil
	})
	var out []regions.ClusterState
	var silent error
	for _, a := range results {
		if _, unreachable := errors.AsType[*kube.Unreachable](a.err); unreachable {
			silent = errors.Join(silent, a.err)
			continue
		}
		if a.err != nil {
			return nil, a.err
		}
		out = append(out, a.states...)
	}
	if len(out) == 0 {
		return nil, silent
	}
	return out, nil
}

func clusterNames(states []regions.ClusterState) []string {
	out := make([]string, len(states))
	for i, s := range states {
		out[i] = s.Cluster
	}
	return out
}

// ClustersMissingCAKey returns the clusters that should store the CA key but do not. It returns nil if the CA cannot be read, for example
// for lack of permission.
func (p Issuer) ClustersMissingCAKey(ctx context.Context) []string {
	k := caStore{p}
	states, err := k.readReachableCertificates(ctx)
	if err != nil || !p.Topology.IssuesCertificates() {
		return nil
	}
	names := clusterNames(states)
	_, copies, _, err := k.readCACopies(ctx, names)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(p.Topology.CAClusters(), func(cluster string) bool {
		stored, reachable := copies[cluster]
		return !reachable || stored.Present != nil
	})
}

// nextCA returns the user-provided CA, or creates a new one.
func (k caStore) nextCA() (*certificates.CA, error) {
	if k.CA.Next != nil {
		return k.CA.Next, nil
	}
	return certificates.NewCA(k.Topology.Metadata.Name, k.Now(), rand.Reader)
}

// queryClustersInParallel returns the results in the order of clusters.
func queryClustersInParallel[T any](ctx context.Context, clusters []string, query func(context.Context, string) (T, error)) ([]T, error) {
	out := make([]T, len(clusters))
	var group errgroup.Group
	for i, cluster := range clusters {
		group.Go(func() (err error) {
			out[i], err = query(ctx, cluster)
			return err
		})
	}
	return out, group.Wait()
}
