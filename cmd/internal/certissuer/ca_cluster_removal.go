package certissuer

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/regions"
)

// PreserveCABeforeRemoval ensures that the remaining clusters store the CA, so that the removed cluster's copy can be deleted. All
// clusters must be reachable. If only the removed cluster has the CA, it is copied from there.
func (p Issuer) PreserveCABeforeRemoval(ctx context.Context, removedCluster string) error {
	k, names := caStore{p}, regions.ClusterNames(p.Topology)
	k.CA.mu.Lock()
	defer k.CA.mu.Unlock()
	found, copies, unreachable, err := k.readCACopies(ctx, append(names, removedCluster))
	switch {
	case err != nil:
		return err
	case unreachable != nil:
		return unreachable
	case copies[removedCluster].Present == nil:
		return nil
	}
	delete(copies, removedCluster)
	if err := k.replicateCA(ctx, found, copies); err != nil {
		return err
	}
	after, _, unreachable, err := k.readCACopies(ctx, names)
	if err == nil && (after.Present == nil || !after.Equal(found)) {
		err = fmt.Errorf("the CA private key was not deleted from cluster %s, because it may be the only copy: quorate could not "+
			"confirm that another cluster has the key", removedCluster)
	}
	return errors.Join(err, unreachable)
}
