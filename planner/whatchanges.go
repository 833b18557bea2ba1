package planner

import (
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// WhatChanges summarises a plan for the run history: what the user asked for, not the steps that do it.
func WhatChanges(in Input, p *Plan) []regions.Change {
	if p.Destroys {
		return []regions.Change{{Kind: regions.ChangeRemoved}}
	}
	pic := newPicture(in)
	if adds := p.Has(func(t Traits) bool { return t.Replicas == Adds }); adds && !p.Promise.InForce {
		return []regions.Change{{Kind: regions.ChangeInstalled, To: imageTag(pic.plannedImage())}}
	}
	c := changed{picture: pic, plan: p}
	c.byTemplate()
	c.byVolumes()
	for _, l := range p.Leavers {
		c.add(regions.Change{Kind: regions.ChangeLeft, Where: l.Name})
	}
	for _, s := range p.Steps {
		c.byStep(s)
	}
	c.byReplicas()
	if len(c.out) == 0 {
		c.byObjects()
	}
	c.byProtection()
	return c.out
}

// plannedImage returns the database image that the topology specifies.
func (pic *picture) plannedImage() string {
	for _, s := range pic.sites {
		for _, object := range s.desired {
			if image := DatabaseImage(podTemplate(object), pic.Topology, pic.Profile); image != "" && kindOf(object) == "StatefulSet" {
				return image
			}
		}
	}
	return pic.Topology.Spec.Image
}

// changed collects a plan's distinct changes.
type changed struct {
	*picture
	plan *Plan
	out  []regions.Change
}

func (c *changed) add(change regions.Change) {
	if !slices.Contains(c.out, change) {
		c.out = append(c.out, change)
	}
}

// byTemplate reports template changes even if no replica restarts for them yet: too few may be ready, or a rollback may precede the first
// restart.
func (c *changed) byTemplate() {
	for _, u := range c.picture.imageChanges() {
		c.add(regions.VersionChange(u.from, u.to))
	}
	for _, q := range c.picture.quotaChanges() {
		c.add(regions.Change{Kind: regions.ChangeQuota, From: regions.SizeText(q.from), To: regions.SizeText(q.to)})
	}
	for _, o := range c.plan.Objects {
		if !o.Object.Is("StatefulSet") {
			continue
		}
		for _, f := range o.Fields {
			c.byField(f)
		}
	}
	if restarts := c.plan.Has(func(t Traits) bool { return t.Renews && t.Replicas == Restarts }); restarts && len(c.out) == 0 {
		c.add(regions.Change{Kind: regions.ChangePods}) // an earlier run started the update
	}
}

func (c *changed) byVolumes() {
	for _, p := range c.pools() {
		if !c.plan.Resizes(p.site.name) {
			continue
		}
		for i, now := range regions.VolumesOf(regions.WithVolumes(p.site.desiredSet(p.name), p.liveVolumes())) {
			want := p.wantedVolumes()[i]
			if now.Class != want.Class {
				c.add(regions.Change{Kind: regions.ChangeStorage, From: now.Class, To: want.Class})
			}
			if regions.Bytes(now.Size) != regions.Bytes(want.Size) {
				c.add(regions.Change{Kind: regions.ChangeStorage, From: now.Size, To: want.Size})
			}
		}
	}
	grows := c.plan.Has(func(t Traits) bool { return t.News == regions.ChangeStorage })
	if grows && !slices.ContainsFunc(c.out, func(o regions.Change) bool { return o.Kind == regions.ChangeStorage }) {
		c.add(regions.Change{Kind: regions.ChangeStorage})
	}
}

func (c *changed) byField(f FieldChange) {
	switch path := f.Path; {
	case !strings.HasPrefix(path, "spec.template"), strings.Contains(path, "['quorate.dev/"), c.picture.changesOnlyQuota(f):
	case strings.HasSuffix(path, ".image"):
		from, _ := f.Before.(string)
		if to, _ := f.After.(string); from != "" && to == c.picture.plannedImage() && len(c.picture.imageChanges()) == 0 {
			c.add(regions.VersionChange(from, to))
		}
	case strings.Contains(path, ".resources"):
		c.add(regions.Change{Kind: regions.ChangeResources})
	default:
		c.add(regions.Change{Kind: regions.ChangePods})
	}
}

// byStep adds the change that a step represents. Most steps only support others.
func (c *changed) byStep(s Step) {
	kind := s.Traits().News
	switch {
	case s.Payload.Release:
		kind = regions.ChangeReleased
	case s.Payload.TakeBack:
		kind = regions.ChangeHeld
	case kind == regions.ChangeCertificates && (s.Payload.Trust || certificates.Move(s.Payload.Generation) != 0):
		kind = regions.ChangeAuthority
	case kind == regions.ChangeRepaired && len(c.picture.imageChanges()) > 0, kind == regions.ChangeFinalized && len(c.out) > 0,
		kind == regions.ChangeDisarmed && len(c.picture.quotaChanges()) > 0:
		return // part of an update, which is reported instead
	}
	switch kind {
	case "", regions.ChangeStorage, regions.ChangeListed: // the member list is reported only if nothing else changes
	case regions.ChangeDrilled:
		c.add(regions.Change{Kind: kind, To: lowerFirst(s.Summary)})
	default:
		c.add(regions.Change{Kind: kind, Where: whereOf(kind, s)})
	}
}

// whereOf returns the region, cluster or replicas that a change affects, or "" for the whole deployment.
func whereOf(kind regions.ChangeKind, s Step) string {
	switch kind {
	case regions.ChangeEvacuated, regions.ChangeRestored:
		return s.Region
	case regions.ChangeFinalized, regions.ChangeCertificates, regions.ChangeAuthority:
		return ""
	case regions.ChangeRebuilt:
		return s.Payload.Rebuilt.Cluster
	default:
		if len(s.Payload.Targets) > 0 {
			return joinIDs(s.Payload.Targets)
		}
	}
	return s.Cluster
}

// byReplicas adds each cluster's replica count before and after. It omits restored regions, and reports recreated replicas as repairs.
func (c *changed) byReplicas() {
	for _, s := range c.sites {
		steps := slices.DeleteFunc(slices.Clone(c.plan.Steps), func(step Step) bool {
			return step.Cluster != s.name || step.resizes() == 0
		})
		had, more := 0, 0
		for _, p := range s.pools {
			had += p.replicaCountBefore(steps)
		}
		for _, step := range steps {
			more += step.resizes()
		}
		switch {
		case len(steps) == 0, s.leaves:
		case more == 0: // removed and added again, with empty volumes
			c.add(regions.Change{Kind: regions.ChangeReplaced, Where: joinIDs(removedReplicas(steps))})
		case slices.Contains(c.out, regions.Change{Kind: regions.ChangeRestored, Where: s.region}):
		case more > 0 && slices.ContainsFunc(steps, func(step Step) bool { return step.Payload.Missing }):
			c.add(regions.Change{Kind: regions.ChangeRepaired, Where: s.name})
		default:
			c.add(regions.Change{Kind: regions.ChangeReplicas, Where: s.name, From: strconv.Itoa(had), To: strconv.Itoa(had + more)})
		}
	}
}

func removedReplicas(steps []Step) []regions.ReplicaID {
	var ids []regions.ReplicaID
	for _, s := range steps {
		if s.resizes() < 0 {
			ids = append(ids, s.Payload.Targets...)
		}
	}
	return ids
}

// resizes returns the step's change to its StatefulSet's replica count, ignoring replacements.
func (s Step) resizes() int {
	switch t := s.Traits(); {
	case t.Replicas == Adds && !s.Payload.Replaces:
		return max(1, len(s.Payload.Targets))
	case t.Replicas == Ends && t.Removes:
		return -1
	}
	return 0
}

// replicaCountBefore returns a pool's replica count before these steps, the first of which an earlier run may have partly done.
func (p *pool) replicaCountBefore(steps []Step) int {
	at := slices.IndexFunc(steps, func(s Step) bool { return s.Payload.Pool == p.name })
	if at < 0 || !steps[at].Traits().Counts && !steps[at].Traits().Removes {
		return p.replicas()
	}
	return *steps[at].Payload.Replicas - steps[at].resizes()
}

// byProtection reports enabling or disabling scale-in protection.
func (c *changed) byProtection() {
	protected, total := c.picture.countScaleInRecords(isProtected)
	for _, s := range c.plan.Steps {
		u := s.Payload.ScaleIn
		if u != nil && u.Protection != "" && (u.Protection == regions.ScaleInProtectionEnabled) != (2*protected > total) {
			c.add(regions.Change{Kind: regions.ChangeProtection, To: u.Protection})
		}
	}
}

// byObjects names the kinds of the changed objects, if nothing else changes.
func (c *changed) byObjects() {
	var kinds []string
	for _, o := range c.plan.Objects {
		if !slices.Contains(kinds, o.Object.Kind) {
			kinds = append(kinds, o.Object.Kind)
		}
	}
	if c.plan.Has(func(t Traits) bool { return t.News == regions.ChangeListed }) {
		c.add(regions.Change{Kind: regions.ChangeListed})
	}
	if len(kinds) > 0 {
		c.add(regions.Change{Kind: regions.ChangeObjects, To: strings.Join(kinds, ", ")})
	}
}
