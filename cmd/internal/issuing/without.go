package issuing

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/regions"
)

// KeepWithout makes sure that the clusters of the topology keep the certificate authority, so that a cluster which is no longer among
// them can lose its copy. All of them have to answer. If they keep none, they get the one of that cluster.
func (p Certificates) KeepWithout(ctx context.Context, leaver string) error {
	k, names := keeping{p}, regions.ClusterNames(p.Topology)
	k.Authority.mu.Lock()
	defer k.Authority.mu.Unlock()
	found, copies, silent, err := k.read(ctx, append(names, leaver))
	switch {
	case err != nil:
		return err
	case silent != nil:
		return silent
	case copies[leaver].Present == nil:
		return nil
	}
	delete(copies, leaver)
	if err := k.spread(ctx, found, copies); err != nil {
		return err
	}
	after, _, silent, err := k.read(ctx, names)
	if err == nil && (after.Present == nil || !after.Same(found)) {
		err = fmt.Errorf("the CA private key was not deleted from cluster %s, because it may be the only copy: quorate could not "+
			"confirm that another cluster has the key", leaver)
	}
	return errors.Join(err, silent)
}
