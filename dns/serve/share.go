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

// Shared keeps what is known where all servers of a zone find it that run side by side: one that starts in a new place, with no
// State of its own, begins with what the others knew.
type Shared interface {
	// Load gives what was last kept, as far as it can be told without asking anybody; nothing where there is nothing.
	Load(ctx context.Context) ([]byte, error)
	// Update keeps what edit makes of what is kept now; nil leaves that as it is. Edit is called again where another server was faster.
	Update(ctx context.Context, edit func(present []byte) ([]byte, error)) error
}

const (
	// shareAfter is how long changes are collected before they are shared, and with it the least pause between two
	// writes. A pod's former address may be somebody else's soon; a write costs the API server about as much as the
	// changes of a pod that is replaced do.
	shareAfter = 10 * time.Second
	// shareEvery is how often it is looked without a change what others know, and whether they know it.
	shareEvery = 30 * time.Second
	// sharePatience bounds one look, also the last one, which the end of the server waits for.
	sharePatience = 5 * time.Second
	// shareAge is how old the times of what is shared may become while nothing else changes.
	shareAge = time.Hour
)

// restoreState restores the last known state and tells which serial it served. What cannot be restored is logged, and
// is as if it was not there.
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

// restoreShared restores of what others knew whatever is newer than this server's own state.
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

// share keeps what is known for others, until ctx is done. A failure is logged once, until it went well again.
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

// merge is what is known here and by others, each cluster as whoever watches it knows it, else as who heard of it last;
// nil where that is what is shared already. What others know better is answered from then on: of two servers, one alone
// may have lost its way to a cluster.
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

// answersLike tells whether a server would answer the same from both, for about as long. The serial is each server's own.
func (k knownState) answersLike(other knownState) bool {
	return slices.Equal(k.Seeds, other.Seeds) && slices.EqualFunc(k.Clusters, other.Clusters, func(a, b knownCluster) bool {
		return a.Name == b.Name && a.Region == b.Region && a.Namespace == b.Namespace && maps.Equal(a.Services, b.Services) &&
			a.Known.Sub(b.Known).Abs() < shareAge && slices.EqualFunc(a.Pods, b.Pods, knownPod.equals)
	})
}

// equals compares all but the sequence, which each server counts for itself.
func (p knownPod) equals(other knownPod) bool {
	p.Sequence, other.Sequence = 0, 0
	return reflect.DeepEqual(p, other)
}
