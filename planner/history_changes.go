package planner

import (
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// IntendedChanges summarises a plan for the run history: what the user asked for, not the steps that do it.
func IntendedChanges(in Input, p *Plan) []regions.Change {
	overrides := lists.Map(p.AssumedSafe, func(check string) regions.Change {
		return regions.Change{Kind: regions.ChangeAssumedSafe, To: check}
	})
	if slices.ContainsFunc(p.Steps, func(s Step) bool { return (s.Payload.Repairs || p.Lifecycle().IsNew()) && s.Payload.AcceptsOutage }) {
		overrides = append(overrides, regions.Change{Kind: regions.ChangeAcceptedOutage})
	}
	return slices.Concat(overrides, plannedChanges(in, p))
}

func plannedChanges(in Input, p *Plan) []regions.Change {
	if p.Destroys {
		return []regions.Change{{Kind: regions.ChangeRemoved}}
	}
	if p.Recovery != nil {
		return recoveryChanges(p)
	}
	if r, is := p.Request.(Import); is {
		return []regions.Change{{Kind: regions.ChangeImport, Where: r.Request.Database, To: string(r.Request.Action)}}
	}
	ps := newPlanState(in)
	if adds := p.HasStep(func(t Traits) bool { return t.Replicas == EffectAdds }); adds && p.Lifecycle().IsNew() {
		return []regions.Change{{Kind: regions.ChangeInstalled, To: profiles.ShortImage(ps.plannedImage())}}
	}
	c := changeCollector{planState: ps, plan: p}
	if in.ChangesTombstones() {
		for _, s := range lists.Filter(p.Steps, func(s Step) bool { return s.Traits().Everywhere }) {
			c.addStepChange(s)
		}
		return c.out
	}
	c.addTemplateChanges()
	c.addVolumeChanges()
	for _, l := range p.RemovedClusters {
		c.addOnce(regions.Change{Kind: regions.ChangeClusterRemoved, Where: l.Name})
	}
	for _, s := range p.Steps {
		c.addStepChange(s)
	}
	c.addReplicaCountChanges()
	if len(c.out) == 0 {
		c.addObjectChanges()
	}
	c.addProtectionChange()
	if p.HasStep(func(t Traits) bool { return t.HistoryChange == regions.ChangeProfile }) {
		c.addOnce(regions.Change{Kind: regions.ChangeProfile})
	}
	return c.out
}

// plannedImage returns the database image that the topology specifies.
func (ps *planState) plannedImage() string {
	for _, s := range ps.clusters {
		for _, object := range s.desired {
			if image := DatabaseImage(podTemplate(object), ps.Topology, ps.Profile); image != "" && kindOf(object) == "StatefulSet" {
				return image
			}
		}
	}
	return ps.Topology.Spec.Image
}

// changeCollector collects a plan's distinct changes.
type changeCollector struct {
	*planState
	plan *Plan
	out  []regions.Change
}

func (c *changeCollector) addOnce(change regions.Change) {
	if !slices.Contains(c.out, change) {
		c.out = append(c.out, change)
	}
}

// addTemplateChanges reports template changes even if no replica restarts for them yet: too few may be ready, or a rollback may precede
// the first restart.
func (c *changeCollector) addTemplateChanges() {
	for _, u := range c.planState.imageChanges() {
		c.addOnce(regions.VersionChange(u.from, u.to))
	}
	for _, q := range c.planState.quotaChanges() {
		c.addOnce(regions.Change{Kind: regions.ChangeQuota, From: regions.FormatQuantity(q.from), To: regions.FormatQuantity(q.to)})
	}
	for _, o := range c.plan.Objects {
		if !o.Object.IsBuiltinKind("StatefulSet") {
			continue
		}
		for _, f := range o.Fields {
			c.addFieldChange(f)
		}
	}
	if restarts := c.plan.HasStep(func(t Traits) bool { return t.UsesLatestTemplate && t.Replicas == EffectRestarts }); restarts &&
		len(c.out) == 0 {
		c.addOnce(regions.Change{Kind: regions.ChangePods}) // an earlier run started the update
	}
}

func (c *changeCollector) addVolumeChanges() {
	for _, p := range c.everyPool() {
		if !c.plan.ResizesVolumesIn(p.cluster.name) {
			continue
		}
		for i, now := range regions.VolumeTemplatesOf(regions.WithVolumeTemplates(p.cluster.desiredStatefulSet(p.name),
			p.livePVCTemplates())) {
			want := p.desiredPVCTemplates()[i]
			if now.Class != want.Class {
				c.addOnce(regions.Change{Kind: regions.ChangeStorage, From: now.Class, To: want.Class})
			}
			if regions.QuantityBytes(now.Size) != regions.QuantityBytes(want.Size) {
				c.addOnce(regions.Change{Kind: regions.ChangeStorage, From: now.Size, To: want.Size})
			}
		}
	}
	resizes := c.plan.HasStep(func(t Traits) bool { return t.HistoryChange == regions.ChangeStorage })
	if resizes && !slices.ContainsFunc(c.out, func(o regions.Change) bool { return o.Kind == regions.ChangeStorage }) {
		c.addOnce(regions.Change{Kind: regions.ChangeStorage})
	}
}

func (c *changeCollector) addFieldChange(f FieldChange) {
	switch path := f.Path; {
	case !strings.HasPrefix(path, "spec.template"), strings.Contains(path, "['quorate.dev/"), c.planState.changesOnlyQuota(f):
	case strings.HasSuffix(path, ".image"):
		from, _ := f.Before.(string)
		if to, _ := f.After.(string); from != "" && to == c.planState.plannedImage() && len(c.planState.imageChanges()) == 0 {
			c.addOnce(regions.VersionChange(from, to))
		}
	case strings.Contains(path, ".resources"):
		c.addOnce(regions.Change{Kind: regions.ChangeResources})
	default:
		c.addOnce(regions.Change{Kind: regions.ChangePods})
	}
}

// addStepChange adds the change that a step represents. Most steps only support others.
func (c *changeCollector) addStepChange(s Step) {
	kind := s.Traits().HistoryChange
	switch {
	case s.Payload.Release:
		kind = regions.ChangePartitionUnpinned
	case s.Payload.Undo:
		kind = regions.ChangePartitionPinned
	case kind == regions.ChangeCertificates && (s.Payload.Trust || certificates.RotationPhase(s.Payload.Generation) != 0):
		kind = regions.ChangeCARotated
	case kind == regions.ChangeRepaired && len(c.planState.imageChanges()) > 0, kind == regions.ChangeFinalized && len(c.out) > 0,
		kind == regions.ChangeAlarmDisarmed && len(c.planState.quotaChanges()) > 0:
		return // part of an update, which is reported instead
	}
	switch kind {
	case regions.ChangeProfile: // added last, so that it does not hide changed objects
	case "", regions.ChangeStorage, regions.ChangeMemberList: // the member list is reported only if nothing else changes
	case regions.ChangeDrilled:
		c.addOnce(regions.Change{Kind: kind, Where: changeLocation(kind, s), To: lowerFirst(s.Summary)})
	default:
		c.addOnce(regions.Change{Kind: kind, Where: changeLocation(kind, s)})
	}
}

// changeLocation returns the region, cluster or replicas that a change affects, or "" for the whole deployment.
func changeLocation(kind regions.ChangeKind, s Step) string {
	switch kind {
	case regions.ChangeEvacuated, regions.ChangeRestored:
		return s.Region
	case regions.ChangeFinalized, regions.ChangeCertificates, regions.ChangeCARotated, regions.ChangeLoadBalancers:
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

// addReplicaCountChanges adds each cluster's replica count before and after. It omits restored regions, and reports recreated replicas as
// repairs.
func (c *changeCollector) addReplicaCountChanges() {
	for _, s := range c.clusters {
		steps := slices.DeleteFunc(slices.Clone(c.plan.Steps), func(step Step) bool {
			return step.Cluster != s.name || step.replicaDelta() == 0
		})
		before, delta := 0, 0
		for _, p := range s.pools {
			before += p.replicaCountBefore(steps)
		}
		before += len(lists.Filter(steps, Step.removesReadReplica))
		for _, step := range steps {
			delta += step.replicaDelta()
		}
		switch {
		case len(steps) == 0, s.beingRemoved:
		case delta == 0: // removed and added again, with empty volumes
			c.addOnce(regions.Change{Kind: regions.ChangeReplaced, Where: joinIDs(removedReplicas(steps))})
		case slices.Contains(c.out, regions.Change{Kind: regions.ChangeRestored, Where: s.region}):
		case delta > 0 && slices.ContainsFunc(steps, func(step Step) bool { return step.Payload.Missing }):
			c.addOnce(regions.Change{Kind: regions.ChangeRepaired, Where: s.name})
		default:
			c.addOnce(regions.Change{
				Kind: regions.ChangeReplicas, Where: s.name, From: strconv.Itoa(before),
				To: strconv.Itoa(before + delta),
			})
		}
	}
}

func removedReplicas(steps []Step) []regions.ReplicaID {
	var ids []regions.ReplicaID
	for _, s := range steps {
		if s.replicaDelta() < 0 {
			ids = append(ids, s.Payload.Targets...)
		}
	}
	return ids
}

// replicaDelta returns the step's change to its StatefulSet's replica count, ignoring replacements.
func (s Step) replicaDelta() int {
	switch t := s.Traits(); {
	case t.Replicas == EffectAdds && !s.Payload.Replaces:
		return max(1, len(s.Payload.Targets))
	case t.Replicas == EffectStops && t.Removes, s.removesReadReplica():
		return -1
	}
	return 0
}

// replicaCountBefore returns a pool's replica count before these steps, the first of which an earlier run may have partly done.
func (p *pool) replicaCountBefore(steps []Step) int {
	at := slices.IndexFunc(steps, func(s Step) bool { return s.Payload.Pool == p.name })
	// removed read replicas are not among the live ones
	if at < 0 || !steps[at].Traits().ChangesMemberCount && !steps[at].Traits().Removes {
		return p.liveReplicas()
	}
	return *steps[at].Payload.Replicas - steps[at].replicaDelta()
}

// addProtectionChange reports enabling or disabling scale-in protection.
func (c *changeCollector) addProtectionChange() {
	protected, total := c.planState.countScaleInRecords(isProtected)
	for _, s := range c.plan.Steps {
		u := s.Payload.ScaleIn
		if u != nil && u.Protection != "" && (u.Protection == regions.ScaleInProtectionEnabled) != (2*protected > total) {
			c.addOnce(regions.Change{Kind: regions.ChangeScaleInProtection, To: u.Protection})
		}
	}
}

// addObjectChanges names the kinds of the changed objects, if nothing else changes.
func (c *changeCollector) addObjectChanges() {
	var kinds []string
	for _, o := range c.plan.Objects {
		if !slices.Contains(kinds, o.Object.Kind) {
			kinds = append(kinds, o.Object.Kind)
		}
	}
	if c.plan.HasStep(func(t Traits) bool { return t.HistoryChange == regions.ChangeMemberList }) {
		c.addOnce(regions.Change{Kind: regions.ChangeMemberList})
	}
	if sum := c.plan.LoadBalancers; sum != nil && len(sum.Changes) > 0 {
		c.addOnce(regions.Change{Kind: regions.ChangeLoadBalancers})
	}
	if len(kinds) > 0 {
		c.addOnce(regions.Change{Kind: regions.ChangeObjects, To: strings.Join(kinds, ", ")})
	}
}
