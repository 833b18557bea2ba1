package dbclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

type dataHash struct {
	hash, compacted string
	revision        int64
}

// DataHashes returns a hash of the same range of revisions for each ready member. It asks for the highest revision that any member has
// reported, so that a member which has missed the latest write fails instead of matching.
func (c Client) DataHashes(ctx context.Context, how profiles.Hashes, states []regions.ClusterState) (map[regions.ReplicaID]string, error) {
	pods := lists.FlatMap(states, c.ReadyPods)
	if len(pods) == 0 {
		return nil, ErrNoReadyPod
	}
	found, err := c.queryHashes(ctx, how, pods, 0)
	latest := slices.Max(lists.Map(found, func(h dataHash) int64 { return h.revision }))
	if err == nil && slices.ContainsFunc(found, func(h dataHash) bool { return h.revision != latest }) {
		found, err = c.queryHashes(ctx, how, pods, latest)
	}
	if err != nil {
		return nil, err
	}
	hashes := map[regions.ReplicaID]string{}
	for i, h := range found {
		if h.compacted != found[0].compacted {
			return nil, fmt.Errorf("%s and %s have compacted their data at different revisions", pods[0].ID, pods[i].ID)
		}
		hashes[pods[i].ID] = h.hash
	}
	return hashes, nil
}

func (c Client) queryHashes(ctx context.Context, how profiles.Hashes, pods []Pod, revision int64) ([]dataHash, error) {
	found, errs := make([]dataHash, len(pods)), make([]error, len(pods))
	c.RunConcurrently(len(pods), 0, func(i int) {
		stdout, err := c.query(ctx, pods[i], how.At(revision))
		if err == nil {
			found[i], err = parseDataHash(how, stdout)
		}
		if err != nil {
			errs[i] = fmt.Errorf("%s: %w", pods[i].ID, err)
		}
	})
	return found, cmp.Or(errs...)
}

func parseDataHash(how profiles.Hashes, stdout string) (dataHash, error) {
	extract := func(pattern string) (string, error) {
		return profiles.Hook{Argv: how.Argv, Value: pattern}.Extract(stdout)
	}
	hash, hashErr := extract(how.Value)
	compacted, compactedErr := extract(how.Compacted)
	revision, revisionErr := extract(how.Revision)
	number, numberErr := strconv.ParseInt(revision, 10, 64)
	return dataHash{hash, compacted, number}, cmp.Or(hashErr, compactedErr, revisionErr, numberErr)
}
