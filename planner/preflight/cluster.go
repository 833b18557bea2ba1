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
		j.say(Warning, check, fmt.Sprintf("cannot parse the Kubernetes version %q", version),
			"check that the cluster runs a supported Kubernetes version")
	case j.settings.ZoneLabels && regions.IsBeforeZoneCopy(version):
		j.say(Failed, check, fmt.Sprintf("the cluster runs Kubernetes %s, but `locality.zone: podLabel` requires %s or newer "+
			"(KEP-4742)", version, regions.ZoneCopyVersion), "upgrade the cluster. If the database is not installed yet, you can "+
			"instead set locality.zone to \"statefulSetPerZone\" or \"none\"")
	default:
		j.say(OK, check, "Kubernetes "+version, "")
	}
}

// zoneCopy checks the API server's actual behaviour, because a recent version may still have the feature disabled.
func (j *judge) zoneCopy() {
	const check = "zone-copy"
	switch {
	case !j.settings.ZoneLabels:
	case j.site.ZoneCopy == regions.ZoneNotCopied:
		j.say(Failed, check, "the API server does not copy a node's zone label to its pods, which `locality.zone: podLabel` requires",
			"enable feature gate PodTopologyLabelsAdmission and admission plugin PodTopologyLabels on the API server. If you cannot, "+
				"choose another value for locality.zone in the topology")
	case j.site.ZoneCopy == regions.ZoneCopied:
		j.say(OK, check, "the API server copies zone labels from nodes to pods", "")
	default:
		j.say(Warning, check, "cannot check whether the API server copies zone labels from nodes to pods: "+
			cmp.Or(j.site.ZoneCopyUnknown, "no dry run was attempted"),
			"check that feature gate PodTopologyLabelsAdmission is enabled (the default since "+regions.ZoneCopyVersion+")")
	}
}

func (j *judge) rights() {
	if j.site.Mode == "" {
		return
	}
	if n := len(j.site.Lacking); n > 0 {
		j.say(Failed, "rights", "missing permissions for mode \""+j.site.Mode+"\": "+strings.Join(j.site.Lacking, "; "),
			"ask a cluster administrator to apply the output of `quorate rbac --mode "+j.site.Mode+" --cluster "+j.site.Cluster+
				" --user NAME`")
		return
	}
	j.say(OK, "rights", "all permissions required for mode \""+j.site.Mode+"\" are granted", "")
}

func (j *judge) classes() {
	const check = "storage-class"
	smallest := map[string]int64{} // volume size, by StorageClass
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
		j.say(Failed, check, "the topology specifies no StorageClass, and the cluster has no default StorageClass",
			"set storage.className; available StorageClasses: "+classNames(all))
		return
	case at < 0:
		j.say(Failed, check, "StorageClass \""+name+"\" does not exist", "create the StorageClass, or change storage.className; available "+
			"StorageClasses: "+classNames(all))
		return
	}
	c := all[at]
	if !c.LateBinding {
		j.say(Warning, check, "StorageClass "+c.Name+" ("+c.Provisioner+") provisions a volume before its pod is scheduled, so the "+
			"volume determines the pod's availability zone",
			"if the volumes are zonal, use a StorageClass with volumeBindingMode WaitForFirstConsumer")
	}
	if !c.Expandable {
		j.say(Warning, check, "StorageClass "+c.Name+" ("+c.Provisioner+") does not allow volume expansion",
			"if the data may grow, use a StorageClass with `allowVolumeExpansion: true`. Without it, increasing storage.size requires "+
				"`quorate replace --all`")
	}
	slow, faster := regions.SlowDisk(c.Disk, size)
	if slow != "" {
		j.say(Warning, check, "StorageClass "+c.Name+" ("+c.Provisioner+") is slow for a database: "+slow,
			"create a StorageClass with "+faster+", and set storage.className to its name. Do this before the first apply, because "+
				"existing volumes cannot change their StorageClass")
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
			"label the nodes; a replica scheduled on an unlabelled node would start without an availability zone")
	}
	for _, zone := range j.site.Zones {
		if slices.Contains(live, zone) {
			continue
		}
		failed = true
		if scaler := j.site.Ground.Scaler; scaler != "" {
			j.say(Warning, check, "availability zone "+zone+" currently has no node that can run the replicas; "+scaler+" may add one",
				"check that "+scaler+" can add nodes in this zone")
			continue
		}
		j.say(Failed, check, "availability zone "+zone+" has no node that can run the replicas",
			"add a node in that zone, or correct the nodes' zone labels. If the zone is not needed, remove it from the topology. Zones "+
				"with nodes: "+cmp.Or(strings.Join(live, ", "), "none"))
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
			j.say(Failed, check, fmt.Sprintf("ResourceQuota %s has %s of %s left, but the database needs %s", q.Name, shown(q.Resource,
				max(0, q.Hard-q.Used)), q.Resource, shown(q.Resource, need)),
				"raise the quota, or lower the resource requests in the topology")
		}
	}
	if !failed {
		j.say(OK, check, noneOr("the database fits the namespace's ResourceQuotas", "no ResourceQuota in the namespace",
			len(j.site.Ground.Quotas)), "")
	}
}

// asked returns how much of a ResourceQuota resource the unscheduled replicas need.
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
						shown(l.Resource, asked), l.Resource), "change the LimitRange, or the resource requests in the topology")
				}
			}
		}
	}
	if !failed {
		j.say(OK, check, noneOr("the resource requests are within the namespace's LimitRanges", "no LimitRange in the namespace",
			len(j.site.Ground.Limits)), "")
	}
}

func shown(resource string, n int64) string {
	switch {
	case strings.HasSuffix(resource, "cpu"):
		return fmt.Sprintf("%dm", n)
	case strings.HasSuffix(resource, "memory"), strings.HasSuffix(resource, "storage"):
		return fmt.Sprintf("%dMi", n>>20)
	}
	return fmt.Sprint(n)
}

func noneOr(many, none string, count int) string {
	if count == 0 {
		return none
	}
	return many
}
