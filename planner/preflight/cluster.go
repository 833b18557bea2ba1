package preflight

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/regions"
)

func (j *judge) version() {
	const check = "server-version"
	version := j.site.Ground.ServerVersion
	switch {
	case !semver.IsValid(version):
		j.say(Warning, check, fmt.Sprintf("quorate could not read the version %q", version),
			"check that it is a supported version of Kubernetes")
	case j.settings.ZoneLabels && regions.IsBeforeZoneCopy(version):
		j.say(Failed, check, fmt.Sprintf("this is Kubernetes %s, but locality.zone podLabel needs %s or newer (KEP-4742)", version,
			regions.ZoneCopyVersion), "upgrade the cluster; or, before anything is installed, set locality.zone to statefulSetPerZone "+
			"or none")
	default:
		j.say(OK, check, "Kubernetes "+version, "")
	}
}

// zoneCopy checks the API server itself, since one that is new enough may have the feature switched off.
func (j *judge) zoneCopy() {
	const check = "zone-copy"
	switch {
	case !j.settings.ZoneLabels:
	case j.site.ZoneCopy == regions.ZoneNotCopied:
		j.say(Failed, check, "the API server does not copy a node's zone to its pods, but locality.zone podLabel needs that",
			"turn on feature gate PodTopologyLabelsAdmission and admission plugin PodTopologyLabels, or choose another locality.zone")
	case j.site.ZoneCopy == regions.ZoneCopied:
		j.say(OK, check, "the API server copies zones to pods", "")
	default:
		j.say(Warning, check, "it is not known whether the API server copies zones to pods: "+
			cmp.Or(j.site.ZoneCopyUnknown, "it was not asked"),
			"check that feature gate PodTopologyLabelsAdmission is on (it is by default since "+regions.ZoneCopyVersion+")")
	}
}

func (j *judge) rights() {
	if j.site.Mode == "" {
		return
	}
	if n := len(j.site.Lacking); n > 0 {
		j.say(Failed, "rights", "missing rights for "+j.site.Mode+": "+strings.Join(j.site.Lacking, "; "),
			"an administrator can grant them: quorate rbac --mode "+j.site.Mode+" --cluster "+j.site.Cluster+" --user NAME")
		return
	}
	j.say(OK, "rights", "all rights that "+j.site.Mode+" needs", "")
}

func (j *judge) classes() {
	const check = "storage-class"
	smallest := map[string]int64{} // volume of each class
	for _, p := range j.site.Pools {
		for _, c := range p.Claims {
			if size, known := smallest[c.Class]; !known || c.Size < size {
				smallest[c.Class] = c.Size
			}
		}
	}
	if len(smallest) == 0 || j.unseen(check, "storage classes") {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(smallest)) {
		j.class(check, name, smallest[name])
	}
}

func (j *judge) class(check, name string, size int64) {
	all := j.site.Ground.StorageClasses
	at := slices.IndexFunc(all, func(c regions.StorageClass) bool { return c.Name == name || name == "" && c.Default })
	switch {
	case at < 0 && name == "":
		j.say(Failed, check, "the topology names no StorageClass, and the cluster has no default",
			"name one in storage.className; there are: "+classNames(all))
		return
	case at < 0:
		j.say(Failed, check, "StorageClass "+name+" does not exist", "create it, or name another one in storage.className; there are: "+
			classNames(all))
		return
	}
	c := all[at]
	if !c.LateBinding {
		j.say(Warning, check, c.Name+" ("+c.Provisioner+") makes a volume before its pod has a node, so the volume decides the zone",
			"if volumes belong to a zone, use a class with volumeBindingMode WaitForFirstConsumer")
	}
	if !c.Expandable {
		j.say(Warning, check, c.Name+" ("+c.Provisioner+") does not let volumes grow",
			"use a class with allowVolumeExpansion if the data may grow: else a larger storage.size means `quorate replace --all`")
	}
	slow, faster := regions.SlowDisk(c.Disk, size)
	if slow != "" {
		j.say(Warning, check, c.Name+" ("+c.Provisioner+") is slow for a database: "+slow,
			"before the first apply, make a class with "+faster+" and name it in storage.className: volumes keep the class that they "+
				"were made with")
	}
	if c.LateBinding && c.Expandable && slow == "" {
		j.say(OK, check, c.Name+" ("+c.Provisioner+")", "")
	}
}

func classNames(all []regions.StorageClass) string {
	var names []string
	for _, c := range all {
		names = append(names, c.Name)
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

func (j *judge) zones() {
	const check = "zones"
	if j.unseen(check, "nodes") {
		return
	}
	var bare, live []string
	for _, n := range j.usable() {
		if n.Zone == "" {
			bare = append(bare, n.Name)
			continue
		}
		live = append(live, n.Zone)
	}
	live = distinct(live)
	failed := false
	if len(bare) > 0 && j.settings.ZoneLabels {
		failed = true
		j.say(Failed, check, "nodes without label topology.kubernetes.io/zone: "+strings.Join(bare, ", "),
			"label the nodes; a replica on one of them would start without a zone")
	}
	for _, zone := range j.site.Zones {
		if slices.Contains(live, zone) {
			continue
		}
		failed = true
		if scaler := j.site.Ground.Scaler; scaler != "" {
			j.say(Warning, check, "zone "+zone+" has no node for the replicas now, and "+scaler+" may add one",
				"check that "+scaler+" may add nodes in this zone")
			continue
		}
		j.say(Failed, check, "zone "+zone+" has no node on which the replicas may run",
			"add a node, correct its label, or remove the zone from the topology; there are: "+cmp.Or(strings.Join(live, ", "), "none"))
	}
	if !failed {
		j.say(OK, check, "nodes in "+strings.Join(live, ", "), "")
	}
}

func (j *judge) quotas() {
	const check = "quota"
	if j.unseen(check, "quotas") {
		return
	}
	failed := false
	for _, q := range j.site.Ground.Quotas {
		need, known := j.asked(q.Resource)
		if known && need > 0 && need > q.Hard-q.Used {
			failed = true
			j.say(Failed, check, fmt.Sprintf("ResourceQuota %s leaves %s of %s, but %s are needed", q.Name,
				shown(q.Resource, max(0, q.Hard-q.Used)), q.Resource, shown(q.Resource, need)),
				"raise the quota, or request less in the topology")
		}
	}
	if !failed {
		j.say(OK, check, noneOr("quotas leave enough", "no quota in the namespace", len(j.site.Ground.Quotas)), "")
	}
}

// asked returns how much of a resource that quotas count the replicas still to come need.
func (j *judge) asked(resource string) (need int64, known bool) {
	for _, p := range j.site.Pools {
		n := int64(p.Replicas)
		var storage int64
		for _, c := range p.Claims {
			storage += c.Size
		}
		each := map[string]int64{
			"pods": 1, "count/pods": 1, "cpu": p.CPU, "requests.cpu": p.CPU, "memory": p.Memory, "requests.memory": p.Memory,
			"limits.cpu": p.Limits.CPU, "limits.memory": p.Limits.Memory, "requests.storage": storage,
			"persistentvolumeclaims": int64(len(p.Claims)), "count/persistentvolumeclaims": int64(len(p.Claims)),
		}
		value, ok := each[resource]
		if !ok {
			return 0, false
		}
		need += n * value
	}
	return need, true
}

func (j *judge) limits() {
	const check = "limit-range"
	if j.unseen(check, "limit ranges") {
		return
	}
	failed := false
	for _, l := range j.site.Ground.Limits {
		for _, p := range j.site.Pools {
			for _, c := range p.Containers {
				asked := c.CPU
				if l.Resource == "memory" {
					asked = c.Memory
				}
				if asked > 0 && (l.Min != nil && asked < *l.Min || l.Max != nil && asked > *l.Max) {
					failed = true
					j.say(Failed, check, fmt.Sprintf("LimitRange %s does not allow a container of %s to request %s of %s", l.Name, p.Name,
						shown(l.Resource, asked), l.Resource), "change the LimitRange, or the requests in the topology")
				}
			}
		}
	}
	if !failed {
		j.say(OK, check, noneOr("limits allow the requests", "no limit in the namespace", len(j.site.Ground.Limits)), "")
	}
}

// shown returns an amount for people, in the unit of its resource.
func shown(resource string, n int64) string {
	switch {
	case strings.HasSuffix(resource, "cpu"):
		return fmt.Sprintf("%dm", n)
	case strings.HasSuffix(resource, "memory"), strings.HasSuffix(resource, "storage"):
		return fmt.Sprintf("%dMi", n>>20)
	}
	return fmt.Sprint(n)
}

// noneOr returns one text if there is something to count, and the other if there is nothing.
func noneOr(many, none string, count int) string {
	if count == 0 {
		return none
	}
	return "the " + many
}
