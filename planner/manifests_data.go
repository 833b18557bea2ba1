package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/manifest"
	"quorate.dev/quorate/regions"
)

// refuseDataMoves refuses a change after which a replica's data directory would map to a different path on a PVC, or to no PVC.
func refuseDataMoves(pic *picture, d *draft, s *site) {
	for _, p := range s.pools {
		moves := pic.dataDirectoryMoves(p)
		if len(moves) == 0 {
			continue
		}
		text := regions.OneLine(fmt.Sprintf("%s: StatefulSet %s: replicas would restart without their data: %s", s.name, p.name,
			strings.Join(moves, "; ")))
		if pic.SkipDataVolumeChecks {
			d.note(text + " (allowed by " + manifest.SkipDataChecksFlag + ")")
			continue
		}
		d.refuse(Refusal{
			Code: "data-volume-changed", Cluster: s.name, Message: text,
			Hint: "restore the previous volumeMounts and directory flags. For a deliberate migration that moves the data, pass " +
				manifest.SkipDataChecksFlag,
		})
	}
}

func (pic *picture) dataDirectoryMoves(p *pool) []string {
	s := p.site
	desired := s.desiredSet(p.name)
	changesConfig := slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool {
		return o.Ref.Is("ConfigMap") && !equalValues(o.Live["data"], o.After["data"])
	})
	if !pic.initialised || desired == nil || s.emptied || p.live != nil && len(p.outdated()) == 0 && !changesConfig {
		return nil
	}
	next := manifest.NewWorkload(pic.Topology, s.cluster, desired, pic.desiredObjects(s))
	known := map[string][]string{}
	movesFrom := func(revision string) []string {
		moves, found := known[revision]
		if template := pic.revisionTemplate(p, revision); !found && template != nil {
			moves = manifest.DataMoves(pic.deployedWorkload(p, template, pic.liveObjects(s)), next)
			known[revision] = moves
		}
		return moves
	}
	for ordinal := range p.created {
		moves := movesFrom(p.replicaRevision(ordinal))
		// A replica that failed during an update may return to the mounts that it had before.
		if reverts := p.live != nil && !p.serves(ordinal) && len(movesFrom(p.live.CurrentRevision)) == 0; len(moves) > 0 && !reverts {
			return moves
		}
	}
	return nil
}
