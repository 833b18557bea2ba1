package issuing

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
)

// keeping manages the copies of a deployment's CA in its clusters.
type keeping struct{ Certificates }

// at returns the CAs that a certificate generation needs, creating and replicating them if necessary. An unreachable cluster is an error
// only if a CA has to be created.
func (k keeping) at(ctx context.Context, generation int) (certificates.Authorities, error) {
	k.Authority.mu.Lock()
	defer k.Authority.mu.Unlock()
	found, copies, silent, err := k.read(ctx, regions.ClusterNames(k.Topology))
	if err == nil && found.Present == nil {
		if err = silent; err == nil {
			found.Present, err = k.first(ctx)
		}
		found.Since = generation - certificates.Move(generation) // positive if an earlier CA was forgotten
	}
	if err == nil {
		err = k.follows(found, generation)
	}
	if err == nil {
		found, err = found.At(found.From(generation), func() (*certificates.CA, error) {
			if silent != nil {
				return nil, silent
			}
			return k.next()
		})
	}
	if err != nil {
		return found, err
	}
	return found, k.spread(ctx, found, copies)
}

// follows returns an error if the user-provided CA cannot replace the current one.
func (k keeping) follows(found certificates.Authorities, generation int) error {
	next := k.Authority.Next
	switch {
	case next == nil:
	case found.Next != nil && !found.Next.Equal(next):
		return errors.New("a rotation to a different CA is still in progress. To resume that rotation, run `quorate certs rotate --ca` " +
			"without --ca-certificate and --ca-key")
	case certificates.Move(generation) == certificates.MoveTrustBoth && next.Equal(found.Present):
		return errors.New("the supplied CA is already the current CA. Pass a different CA to --ca-certificate and --ca-key")
	}
	return nil
}

// spread stores the CA in the clusters that should hold it, and updates outdated copies in the others.
func (k keeping) spread(ctx context.Context, found certificates.Authorities, copies map[string]certificates.Authorities) error {
	content, err := found.Secret()
	if err != nil {
		return err
	}
	for cluster, kept := range copies {
		if kept.Present == nil && !slices.Contains(k.Topology.CAClusters(), cluster) || kept.Same(found) {
			continue
		}
		if err := k.Keepers[cluster].KeepCA(ctx, k.Topology.Metadata.Name, content); err != nil {
			return fmt.Errorf("cannot copy the CA to %s: %w", cluster, err)
		}
	}
	return nil
}

// read returns the newest CA and each reachable cluster's copy. Callers pass all clusters, because a topology change can alter which of
// them hold the CA. unreachable joins the errors of the unreachable clusters.
func (k keeping) read(
	ctx context.Context, names []string,
) (newest certificates.Authorities, copies map[string]certificates.Authorities, silent, err error) {
	answers, err := inAll(ctx, names, k.readOne)
	if err != nil {
		return newest, nil, nil, err
	}
	copies = map[string]certificates.Authorities{}
	var kept []certificates.Authorities
	var keepers []string
	for i, cluster := range names {
		if answers[i].silent != nil {
			silent = errors.Join(silent, answers[i].silent)
			continue
		}
		copies[cluster] = answers[i].kept
		kept, keepers = append(kept, answers[i].kept), append(keepers, cluster)
	}
	newest, one, other, ok := certificates.Newest(kept)
	if !ok {
		return newest, nil, nil, fmt.Errorf("clusters %s and %s store different CAs in Secret %s. Delete the Secret in the cluster "+
			"whose CA did not issue the replicas' certificates", keepers[one], keepers[other], regions.CAName(k.Topology.Metadata.Name))
	}
	return newest, copies, silent, nil
}

type keeperAnswer struct {
	kept   certificates.Authorities
	silent error
}

func (k keeping) readOne(ctx context.Context, cluster string) (keeperAnswer, error) {
	content, err := k.Keepers[cluster].ReadCA(ctx, k.Topology.Metadata.Name)
	if err != nil {
		err = fmt.Errorf("cannot read the CA: %w", err)
		if _, unreachable := errors.AsType[*kube.Unreachable](err); unreachable {
			return keeperAnswer{silent: err}, nil
		}
		return keeperAnswer{}, err
	}
	found, err := certificates.ReadAuthorities(content)
	if err != nil {
		return keeperAnswer{}, fmt.Errorf("cannot read the CA from Secret %s in %s: %w", regions.CAName(k.Topology.Metadata.Name),
			cluster, err)
	}
	return keeperAnswer{kept: found}, nil
}

// first returns the CA to use if no cluster stores one. It creates a CA if the deployment never had one, or if only volumes remain and
// the operator has confirmed it. During the rotation of a CA whose key is lost, it returns that CA without a key. It re-reads the
// clusters and replicas first, because a second CA would cut the replicas off from each other and from their clients.
func (k keeping) first(ctx context.Context) (*certificates.CA, error) {
	former, err := k.lost(ctx)
	if err != nil {
		return nil, err
	}
	if former != "" {
		return certificates.Former(former)
	}
	return certificates.NewCA(k.Topology.Metadata.Name, k.Now(), rand.Reader)
}

// lost returns the CA that the replicas trust, if its key is lost and it is being rotated. It returns an error if creating a CA is not
// allowed.
func (k keeping) lost(ctx context.Context) (former string, err error) {
	observed, err := k.Look(ctx)
	if err != nil {
		return "", err
	}
	in := k.Input(observed)
	in.CA = k.FindCA(ctx, observed)
	return planner.MakesCA(in)
}

// answering returns the certificate state of the reachable clusters. It fails if none is reachable.
func (k keeping) answering(ctx context.Context) ([]regions.ClusterState, error) {
	type answer struct {
		told []regions.ClusterState
		err  error
	}
	answers, _ := inAll(ctx, regions.ClusterNames(k.Topology), func(ctx context.Context, cluster string) (answer, error) {
		told, err := k.told(ctx, []string{cluster})
		return answer{told, err}, nil
	})
	var out []regions.ClusterState
	var silent error
	for _, a := range answers {
		if _, unreachable := errors.AsType[*kube.Unreachable](a.err); unreachable {
			silent = errors.Join(silent, a.err)
			continue
		}
		if a.err != nil {
			return nil, a.err
		}
		out = append(out, a.told...)
	}
	if len(out) == 0 {
		return nil, silent
	}
	return out, nil
}

func clustersOf(states []regions.ClusterState) []string {
	out := make([]string, len(states))
	for i, s := range states {
		out[i] = s.Cluster
	}
	return out
}

// Unkept returns the clusters that should store the CA key but do not. It returns nil if the CA cannot be read, for example for lack of
// permission.
func (p Certificates) Unkept(ctx context.Context) []string {
	k := keeping{p}
	told, err := k.answering(ctx)
	if err != nil || !p.Topology.IssuesCertificates() {
		return nil
	}
	names := clustersOf(told)
	_, copies, _, err := k.read(ctx, names)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(p.Topology.CAClusters(), func(cluster string) bool {
		kept, answered := copies[cluster]
		return !answered || kept.Present != nil
	})
}

// next returns the user-provided CA, or creates a new one.
func (k keeping) next() (*certificates.CA, error) {
	if k.Authority.Next != nil {
		return k.Authority.Next, nil
	}
	return certificates.NewCA(k.Topology.Metadata.Name, k.Now(), rand.Reader)
}

// inAll returns the results in the order of clusters.
func inAll[T any](ctx context.Context, clusters []string, ask func(context.Context, string) (T, error)) ([]T, error) {
	out := make([]T, len(clusters))
	var group errgroup.Group
	for i, cluster := range clusters {
		group.Go(func() (err error) {
			out[i], err = ask(ctx, cluster)
			return err
		})
	}
	return out, group.Wait()
}
