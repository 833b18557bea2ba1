package preflight

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

func (ch *checker) checkServerVersion() {
	const check = "server-version"
	version := ch.cluster.Resources.ServerVersion
	switch {
	case !semver.IsValid(version):
		ch.addFinding(Warning, check, fmt.Sprintf("cannot parse the Kubernetes version %q", version),
			"check that the cluster runs a supported Kubernetes version")
	case ch.settings.ZoneLabels && regions.PredatesZoneLabelCopy(version):
		ch.addFinding(Failed, check, fmt.Sprintf("the cluster runs Kubernetes %s, but `locality.zone: podLabel` requires %s or newer "+
			"(KEP-4742)", version, regions.MinZoneLabelCopyVersion), "upgrade the cluster. If the database is not installed yet, you can "+
			"instead set locality.zone to \"statefulSetPerZone\" or \"none\"")
	default:
		ch.addFinding(OK, check, "Kubernetes "+version, "")
	}
}

// checkPodZoneLabel checks the API server's actual behaviour, because a recent version may still have the feature disabled.
func (ch *checker) checkPodZoneLabel() {
	const check = "zone-copy"
	switch {
	case !ch.settings.ZoneLabels:
	case ch.cluster.ZoneCopy == regions.ZoneNotCopied:
		ch.addFinding(Failed, check, "the API server does not copy a node's zone label to its pods, which `locality.zone: podLabel` "+
			"requires",
			"enable feature gate PodTopologyLabelsAdmission and admission plugin PodTopologyLabels on the API server. If you cannot, "+
				"choose another value for locality.zone in the topology")
	case ch.cluster.ZoneCopy == regions.ZoneCopied:
		ch.addFinding(OK, check, "the API server copies zone labels from nodes to pods", "")
	default:
		ch.addFinding(Warning, check, "cannot check whether the API server copies zone labels from nodes to pods: "+
			cmp.Or(ch.cluster.ZoneCopyUnknown, "no dry run was attempted"),
			"check that feature gate PodTopologyLabelsAdmission is enabled (the default since "+regions.MinZoneLabelCopyVersion+")")
	}
}

func (ch *checker) checkPermissions() {
	if ch.cluster.Mode == "" {
		return
	}
	if n := len(ch.cluster.Lacking); n > 0 {
		ch.addFinding(Failed, "rights", "missing permissions for mode \""+ch.cluster.Mode+"\": "+strings.Join(ch.cluster.Lacking, "; "),
			"ask a cluster administrator to apply the output of `quorate rbac --mode "+ch.cluster.Mode+" --cluster "+ch.cluster.Cluster+
				" --user NAME`")
		return
	}
	ch.addFinding(OK, "rights", "all permissions required for mode \""+ch.cluster.Mode+"\" are granted", "")
}

func (ch *checker) checkAvailabilityZones() {
	const check = "zones"
	if ch.skipIfForbidden(check, "nodes") {
		return
	}
	var unlabelled, live []string
	for _, n := range ch.schedulableNodes() {
		if n.Zone == "" {
			unlabelled = append(unlabelled, n.Name)
			continue
		}
		live = append(live, n.Zone)
	}
	live = lists.SortedUnique(live)
	failed := false
	if len(unlabelled) > 0 && ch.settings.ZoneLabels {
		failed = true
		ch.addFinding(Failed, check, "nodes without label topology.kubernetes.io/zone: "+strings.Join(unlabelled, ", "),
			"label the nodes; a replica scheduled on an unlabelled node would start without an availability zone")
	}
	for _, zone := range ch.cluster.Zones {
		if slices.Contains(live, zone) {
			continue
		}
		failed = true
		if scaler := ch.cluster.Resources.Scaler; scaler != "" {
			ch.addFinding(Warning, check, "availability zone "+zone+" currently has no node that can run the replicas; "+scaler+
				" may add one",
				"check that "+scaler+" can add nodes in this zone")
			continue
		}
		ch.addFinding(Failed, check, "availability zone "+zone+" has no node that can run the replicas",
			"add a node in that zone, or correct the nodes' zone labels. If the zone is not needed, remove it from the topology. Zones "+
				"with nodes: "+cmp.Or(strings.Join(live, ", "), "none"))
	}
	if !failed {
		ch.addFinding(OK, check, "nodes in "+strings.Join(live, ", "), "")
	}
}

func (ch *checker) checkResourceQuotas() {
	const check = "quota"
	if ch.skipIfForbidden(check, "quotas") {
		return
	}
	failed := false
	for _, q := range ch.cluster.Resources.Quotas {
		need, known := ch.quotaDemand(q.Resource)
		hint := "raise the quota, or lower the resource requests in the topology"
		if services, isServiceQuota := ch.loadBalancerQuotaDemand(q.Resource); isServiceQuota {
			need, known = services, true
			hint = "raise the quota: each replica needs a Service of type LoadBalancer, with one node port per port"
		}
		if known && need > 0 && need > q.Hard-q.Used {
			failed = true
			ch.addFinding(Failed, check, fmt.Sprintf("ResourceQuota %s has %s of %s left, but the database needs %s", q.Name,
				formatQuantity(q.Resource,
					max(0, q.Hard-q.Used)), q.Resource, formatQuantity(q.Resource, need)), hint)
		}
	}
	if !failed {
		ch.addFinding(OK, check, messageForCount("the database fits the namespace's ResourceQuotas", "no ResourceQuota in the namespace",
			len(ch.cluster.Resources.Quotas)), "")
	}
}

// quotaDemand returns how much of a ResourceQuota resource the unscheduled replicas need.
func (ch *checker) quotaDemand(resource string) (need int64, known bool) {
	class, ofClass, isByClass := strings.Cut(resource, ".storageclass.storage.k8s.io/")
	if isByClass {
		resource = ofClass
	}
	for _, p := range ch.cluster.Pools {
		n := int64(p.Replicas)
		var storage, claims int64
		for _, c := range p.PVCTemplates {
			if found, _ := ch.findStorageClass(c.Class); !isByClass || cmp.Or(c.Class, found.Name) == class {
				storage, claims = storage+c.Size, claims+1
			}
		}
		each := map[string]int64{
			"pods": 1, "count/pods": 1, "cpu": p.CPU, "requests.cpu": p.CPU, "memory": p.Memory, "requests.memory": p.Memory,
			"limits.cpu": p.Limits.CPU, "limits.memory": p.Limits.Memory, "requests.storage": storage,
			"persistentvolumeclaims": claims, "count/persistentvolumeclaims": claims,
		}
		value, ok := each[resource]
		if !ok {
			return 0, false
		}
		need += n * value
	}
	return need, true
}

func (ch *checker) checkLimitRanges() {
	const check = "limit-range"
	if ch.skipIfForbidden(check, "limit ranges") {
		return
	}
	failed := false
	for _, l := range ch.cluster.Resources.Limits {
		for _, p := range ch.cluster.Pools {
			if l.Resource == "storage" {
				failed = ch.checkVolumeLimit(check, l, p) || failed
				continue
			}
			for _, c := range p.Containers {
				requested := c.CPU
				if l.Resource == "memory" {
					requested = c.Memory
				}
				if isOutsideLimit(l, requested) {
					failed = true
					ch.addFinding(Failed, check, fmt.Sprintf("LimitRange %s does not allow a container of %s to request %s of %s",
						l.Name, p.Name,
						formatQuantity(l.Resource, requested), l.Resource), "change the LimitRange, or the resource requests in the "+
						"topology")
				}
			}
		}
	}
	if !failed {
		ch.addFinding(OK, check, messageForCount("the resource requests are within the namespace's LimitRanges",
			"no LimitRange in the namespace",
			len(ch.cluster.Resources.Limits)), "")
	}
}

func isOutsideLimit(l regions.Limit, requested int64) bool {
	return requested > 0 && (l.Min != nil && requested < *l.Min || l.Max != nil && requested > *l.Max)
}

// checkVolumeLimit reports whether a LimitRange rejects one of the pool's PVCs.
func (ch *checker) checkVolumeLimit(check string, l regions.Limit, p Pool) (rejects bool) {
	for _, c := range p.PVCTemplates {
		if !isOutsideLimit(l, c.Size) {
			continue
		}
		v, bound, direction := poolVolume{c, p}, l.Max, " or less"
		if l.Min != nil && c.Size < *l.Min {
			bound, direction = l.Min, " or more"
		}
		rejects = true
		ch.addFinding(provisioningLevel(v), check, fmt.Sprintf("LimitRange %s does not allow volume %s of StatefulSet %s to request %s",
			l.Name, c.Name, p.Name, formatBytes(c.Size)),
			"change the LimitRange, or set "+ch.volumeField(v, "size")+": "+formatBytes(*bound)+direction)
	}
	return rejects
}

func formatQuantity(resource string, n int64) string {
	switch {
	case strings.HasSuffix(resource, "cpu"):
		return fmt.Sprintf("%dm", n)
	case strings.HasSuffix(resource, "memory"), strings.HasSuffix(resource, "storage"):
		return fmt.Sprintf("%dMi", n>>20)
	}
	return fmt.Sprint(n)
}

func messageForCount(many, none string, count int) string {
	if count == 0 {
		return none
	}
	return many
}
