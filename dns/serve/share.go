package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
)

// Shared stores state for all servers of a zone, so that a new server without a local State starts with the records of the others.
type Shared interface {
	// Load returns the last stored data that is available locally, or nil if there is none.
	Load(ctx context.Context) ([]byte, error)
	// Update stores the result of edit, unless it is nil. It calls edit again after a conflicting write.
	Update(ctx context.Context, edit func(present []byte) ([]byte, error)) error
}

const (
	// shareAfter is how long changes are batched, and the minimum time between writes. It is short because old pod IPs get reused, and a
	// write costs the API server about as much as replacing a pod.
	shareAfter = 10 * time.Second
	// shareEvery is how often the shared state is merged when nothing changes.
	shareEvery = 30 * time.Second
	// sharePatience bounds one update, including the final one that delays shutdown.
	sharePatience = 5 * time.Second
	// shareAge is how stale the shared timestamps may get before they alone cause a write.
	shareAge = time.Hour
)

// restoreState imports the saved state and returns the serial that the zone must exceed. It logs and skips whatever cannot be restored.
func (s *Server) restoreState(ctx context.Context, state State) (after *uint32) {
	if s.state = state; state == nil {
		return nil
	}
	after, err := s.restore(ctx, state.Load)
	if err != nil {
		s.log.Error("could not fully restore the saved DNS records. If a cluster's records were not restored, queries for its names "+
			"return SERVFAIL until the cluster is synced", "error", err)
	}
	if _, foreign := errors.AsType[foreignState](err); foreign {
		s.log.Error("saving state is disabled, because it would overwrite the state of another deployment, DNS zone or quorate version. " +
			"Delete the existing state or choose another location, then restart this DNS server")
		s.state = nil
	}
	return after
}

// restoreShared imports the parts of the shared state that are newer than the local state.
func (s *Server) restoreShared(ctx context.Context, shared Shared) (after *uint32) {
	if s.shared = shared; shared == nil {
		return nil
	}
	after, err := s.restore(ctx, shared.Load)
	if err != nil {
		s.log.Warn("could not fully restore the DNS records shared by the zone's other DNS servers", "error", err)
	}
	return after
}

// share updates the shared state until ctx is done. It logs only the first of consecutive failures.
func (s *Server) share(ctx context.Context) {
	told := false
	s.afterChanges(ctx, shareAfter, shareEvery, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, sharePatience)
		defer cancel()
		err := s.shared.Update(ctx, s.merge)
		if err != nil && !told {
			s.log.Warn("failed to share this server's DNS records with the other DNS servers. If another server starts without saved "+
				"state, it may return SERVFAIL for names in unreachable clusters", "error", err)
		}
		told = err != nil
	})
}

// merge imports newer data for clusters that this server cannot watch, since other servers may still reach them. It returns the merged
// state, or nil if the shared state is up to date.
func (s *Server) merge(present []byte) ([]byte, error) {
	there, err := unsealState(present)
	if _, foreign := errors.AsType[foreignState](err); foreign {
		return nil, fmt.Errorf("not overwriting the existing shared state: %w", err)
	}
	shared := err == nil && s.isOurs(there) == nil
	if shared {
		if err := s.learn(there); err != nil {
			s.log.Debug("failed to merge some of the DNS records that the zone's other DNS servers shared with this server", "error", err)
		}
	}
	known, ok := s.known()
	if !ok || shared && known.answersLike(there) {
		return nil, nil
	}
	return known.seal()
}

// answersLike reports whether both states give the same answers and have about the same age. It ignores the serial, which is per server.
func (k knownState) answersLike(other knownState) bool {
	return slices.Equal(k.Seeds, other.Seeds) && slices.EqualFunc(k.Clusters, other.Clusters, func(a, b knownCluster) bool {
		return a.Name == b.Name && a.Region == b.Region && a.Namespace == b.Namespace && maps.Equal(a.Services, b.Services) &&
			a.Known.Sub(b.Known).Abs() < shareAge && slices.EqualFunc(a.Pods, b.Pods, knownPod.equals)
	})
}

// equals ignores Sequence because each server assigns its own.
func (p knownPod) equals(other knownPod) bool {
	p.Sequence, other.Sequence = 0, 0
	return reflect.DeepEqual(p, other)
}
