package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// Discard is a volume that a step deletes, under the current name of its PVC.
type Discard struct {
	regions.GivenUp
	// Left is set if the PVC still has a replica's name. It is then deleted even without permissions on PVs.
	Left bool `json:"left,omitempty"`
}

// BuildDiscard builds the plan that deletes retained PVCs, and never one that a replica uses. Each name is <pvc> or <cluster>/<pvc>.
func BuildDiscard(in Input, names []string) *Plan {
	return write(newPicture(in), []operation{listClusters, refuseWrongClusters, func(pic *picture, d *draft) {
		d.plan.Discards = true
		var disks []regions.KeptDisk
		var unknown []string
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			found, known := d.disksCalled(pic, name)
			if disks = append(disks, found...); !known {
				unknown = append(unknown, name)
			}
		}
		goesOn := slices.ContainsFunc(disks, pic.discarding)
		for _, name := range unknown {
			if goesOn { // a run that was killed near its end has already unlisted some of its PVCs
				d.note("retained PVC " + regions.InLine(name) + " was not found; it may already be deleted")
				continue
			}
			d.refuse(Refusal{
				Code: "no-such-disk", Message: "no retained PVC is named " + regions.InLine(name),
				Hint: "list retained PVCs with `quorate volumes`; if an earlier command deleted this PVC, there is nothing to do",
			})
		}
		if len(d.plan.Refusals) == 0 && len(disks) > 0 {
			d.discard(pic, "discard", disks)
			d.makeRoomForLocks(pic)
		}
	}})
}

// disksCalled returns the retained PVCs that a name matches, or refuses the plan. It returns false if the name is unknown.
func (d *draft) disksCalled(pic *picture, name string) (found []regions.KeptDisk, known bool) {
	cluster, claim, placed := strings.Cut(name, "/")
	if !placed {
		claim = name
	}
	var used []regions.ReplicaID
	for _, s := range pic.sites {
		if placed && s.name != cluster {
			continue
		}
		if s.away() {
			d.refuseUnseenDisk(s, name, placed)
			return nil, true
		}
		if id, mounted := regions.Mounts(s.state, claim); mounted {
			used = append(used, id)
			continue
		}
		if at := slices.IndexFunc(s.state.Retained, func(k regions.KeptDisk) bool { return k.Claim == claim && !k.Unbound }); at >= 0 {
			used = append(used, s.state.Retained[at].Replica)
		}
		found = append(found, slices.DeleteFunc(regions.Aside(s.state), func(k regions.KeptDisk) bool { return k.Claim != claim })...)
	}
	switch {
	case len(found) == 0 && len(used) > 0:
		d.refuse(Refusal{
			Code: "disk-in-use", Cluster: used[0].Cluster,
			Message: fmt.Sprintf("PVC %s is in use by %s", regions.InLine(name), joinIDs(used)),
			Hint: "only retained PVCs can be deleted; a PVC is retained when its replica is removed (`quorate scale`) or replaced " +
				"(`quorate replace`)",
		})
	case slices.ContainsFunc(found, func(k regions.KeptDisk) bool { return k.Name() != found[0].Name() }):
		d.refuse(Refusal{
			Code: "ambiguous-disk", Message: "more than one cluster has a retained PVC named " + regions.InLine(name),
			Hint: "include the cluster name, for example " + regions.InLine(found[0].Name()),
		})
	}
	return found, len(found)+len(used) > 0
}

func (d *draft) refuseUnseenDisk(s *site, name string, placed bool) {
	hint := d.plan.comeBack()
	if !placed {
		hint = "include the cluster name (CLUSTER/" + regions.InLine(name) + "). Alternatively, " + hint
	}
	d.refuse(Refusal{
		Code: "silent-cluster", Cluster: s.name, Hint: hint,
		Message: fmt.Sprintf("cannot check whether PVC %s is in cluster %s: %s", regions.InLine(name), s.name, d.plan.whyAway()),
	})
}

// discarding reports whether an earlier run started to delete the volume.
func (pic *picture) discarding(disk regions.KeptDisk) bool {
	return slices.ContainsFunc(pic.states(), func(s regions.ClusterState) bool {
		return s.Cluster == disk.Replica.Cluster &&
			slices.ContainsFunc(s.Record.Discarded, func(g regions.GivenUp) bool { return g.UID == disk.UID })
	})
}

// discard adds the deletion step, lists the PVCs among the plan's changes, and returns the step's ID.
func (d *draft) discard(pic *picture, id string, disks []regions.KeptDisk, needs ...string) string {
	step := Step{ID: id, Kind: KindDiscard, Why: "each PV is reclaimed according to its original reclaim policy"}
	var places []*site
	for _, s := range pic.sites {
		for _, disk := range disks {
			one := Discard{GivenUp: disk.Disk(), Left: disk.Left}
			if disk.Replica.Cluster != s.name || slices.Contains(step.Payload.Discards, one) {
				continue
			}
			step.Payload.Discards, places = append(step.Payload.Discards, one), append(places, s)
			d.plan.Objects = append(d.plan.Objects, ObjectChange{
				Cluster: s.name, Action: ActionDelete, Note: whoseText(disk),
				Object: regions.ObjectRef{
					APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: s.cluster.Namespace, Name: disk.Claim,
				},
			})
			if disk.Reclaim == regions.Retain {
				d.note(fmt.Sprintf("%s: PV %s and its underlying disk are not deleted, because its original reclaim policy is Retain",
					s.name, regions.InLine(disk.Volume)))
			}
		}
	}
	if places = slices.Compact(places); len(places) == 1 {
		step.Cluster, step.Region = places[0].name, places[0].region
	}
	step.Summary = "Delete " + count(len(step.Payload.Discards), "retained PVC")
	return d.add(step, needs...)
}

// whoseText gives the previous replica, the retention time and the size, as far as they are known.
func whoseText(disk regions.KeptDisk) string {
	text := "previously used by " + regions.InLine(disk.Replica.String())
	if !disk.Since.IsZero() {
		text += ", retained since " + instant(disk.Since)
	}
	if disk.Size != "" {
		text += ", " + regions.InLine(disk.Size)
	}
	return text
}

// TouchesDisks reports whether the plan deletes PVCs in a cluster, to retain their PVs or to discard retained ones, and whether it also
// modifies PVs.
func (p *Plan) TouchesDisks(state regions.ClusterState) (claims, volumes bool) {
	for _, s := range p.Steps {
		for _, disk := range s.Payload.Discards {
			if disk.Replica.Cluster == state.Cluster {
				claims, volumes = true, volumes || !disk.Left
			}
		}
		if !s.Traits().KeepsDisks || s.Cluster != state.Cluster || s.Payload.LeaveClaims {
			continue
		}
		disks := regions.DisksOf(state, s.Payload.Targets[0], time.Time{})
		if move := state.Record.MoveOf(s.Payload.Targets[0]); move != nil {
			disks = append(disks, move.Disks...)
		}
		claims = claims || len(disks) > 0
		volumes = volumes || slices.ContainsFunc(disks, func(disk regions.GivenUp) bool { return disk.Volume != "" })
	}
	return claims, volumes
}
