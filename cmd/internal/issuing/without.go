package issuing

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/regions"
)

// KeepWithout ensures that the remaining clusters store the CA, so that the removed cluster's copy can be deleted. All clusters must be
// reachable. If only the removed cluster has the CA, it is copied from there.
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
