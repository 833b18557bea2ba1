package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

// refuseDataDirectoryMoves refuses a change after which a replica's data directory would map to a different path on a PVC, or to no PVC.
func refuseDataDirectoryMoves(ps *planState, b *planBuilder, s *targetCluster) {
	for _, p := range s.pools {
		moves := ps.dataDirectoryMoves(p)
		if len(moves) == 0 {
			continue
		}
		text := texts.SafeLine(fmt.Sprintf("%s: StatefulSet %s: replicas would restart without their data: %s", s.name, p.name,
			strings.Join(moves, "; ")))
		if ps.SkipDataVolumeChecks {
			b.addNote(text + " (allowed by " + manifest.SkipDataChecksFlag + ")")
			continue
		}
		b.addRefusal(Refusal{
			Code: "data-volume-changed", Cluster: s.name, Message: text,
			Hint: "restore the previous volumeMounts and directory flags. For a deliberate migration that moves the data, pass " +
				manifest.SkipDataChecksFlag,
		})
	}
}

func (ps *planState) dataDirectoryMoves(p *pool) []string {
	s := p.cluster
	desired := s.desiredStatefulSet(p.name)
	changesConfig := slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool {
		return o.Ref.IsBuiltinKind("ConfigMap") && !equalValues(o.Live["data"], o.After["data"])
	})
	if !ps.stage.IsInstalled() || desired == nil || s.emptied || p.live != nil && len(p.outdatedOrdinals()) == 0 && !changesConfig {
		return nil
	}
	next := manifest.NewWorkload(ps.Topology, s.spec, desired, ps.desiredObjects(s))
	known := map[string][]string{}
	movesFrom := func(revision string) []string {
		moves, found := known[revision]
		if template := ps.revisionTemplate(p, revision); !found && template != nil {
			moves = manifest.DescribeDataMoves(ps.deployedWorkload(p, template, ps.liveObjects(s)), next)
			known[revision] = moves
		}
		return moves
	}
	for ordinal := range p.created {
		moves := movesFrom(p.replicaRevision(ordinal))
		// A replica that failed during an update may return to the mounts that it had before.
		if reverts := p.live != nil && !p.isReady(ordinal) && len(movesFrom(p.live.CurrentRevision)) == 0; len(moves) > 0 && !reverts {
			return moves
		}
	}
	return nil
}
