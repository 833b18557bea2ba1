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

// keeping is about the clusters that keep the certificate authority of a deployment.
type keeping struct{ Certificates }

// at returns the certificate authorities as a generation of certificates needs them. If there never was one, it makes one,
// and stores it in the clusters that are to keep it. A cluster that does not answer does not stop certificates from being
// issued, unless an authority has to be made.
func (k keeping) at(ctx context.Context, generation int) (certificates.Authorities, error) {
	k.Authority.mu.Lock()
	defer k.Authority.mu.Unlock()
	found, copies, silent, err := k.read(ctx, regions.ClusterNames(k.Topology))
	if err == nil && found.Present == nil {
		if err = silent; err == nil {
			found.Present, err = k.first(ctx)
		}
		found.Since = generation - certificates.Move(generation) // more than 0 if an earlier one was forgotten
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

// follows returns an error if the authority that the operator brought cannot replace the present one.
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

// spread stores the authority in the clusters that are to keep it, and in those that have an older copy.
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

// read returns the newest authority, and what each cluster keeps of it. It asks all clusters, since a change of the
// topology may change which of them are to keep it. silent is the error of those that do not answer; they are not in
// copies.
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

// keeperAnswer is what one cluster keeps, or why it does not answer.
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

// first returns the authority to begin with if no cluster keeps one. That is a new one for a deployment that never had any,
// or of which only disks are left and the operator has said so. If the replicas trust one whose key is lost, and it is
// being replaced, it is that one without its key. The clusters and the replicas are asked again first: a second authority
// would cut the replicas off from one another, and from their clients.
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

// lost returns the authority that the replicas trust although no cluster keeps its key, if it is being replaced. It returns
// an error if no other authority may be made.
func (k keeping) lost(ctx context.Context) (former string, err error) {
	observed, err := k.Look(ctx)
	if err != nil {
		return "", err
	}
	in := k.Input(observed)
	in.CA = k.FindCA(ctx, observed)
	return planner.MakesCA(in)
}

// answering returns the certificates of the clusters that can be asked: one of them is enough for a client. If none can be
// asked, the error names them all.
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

// clustersOf returns the names of the states' clusters.
func clustersOf(states []regions.ClusterState) []string {
	out := make([]string, len(states))
	for i, s := range states {
		out[i] = s.Cluster
	}
	return out
}

// Unkept returns the clusters that should keep the key of the certificate authority and do not. Without the right to read
// it nobody can tell, so it returns none.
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

// next returns the authority that replaces the present one: the one that the operator brought, or a new one.
func (k keeping) next() (*certificates.CA, error) {
	if k.Authority.Next != nil {
		return k.Authority.Next, nil
	}
	return certificates.NewCA(k.Topology.Metadata.Name, k.Now(), rand.Reader)
}

// inAll asks all clusters at once, and returns their answers in the order of the clusters.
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
