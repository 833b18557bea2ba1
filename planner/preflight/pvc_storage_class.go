package preflight

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

const storageCheck = "storage-class"

// The codes of the check storage-class.
const (
	codeDiskNotAttachable = "disk-not-attachable"
	codeDriverMissing     = "driver-missing"
	codeDriverNotOnNodes  = "driver-not-on-nodes"
	codeDriverNotChecked  = "driver-not-checked"
	codeVolumeTooSmall    = "volume-too-small"
	codeZoneNotAllowed    = "zone-not-allowed"
)

// poolVolume is a volumeClaimTemplate and its pool.
type poolVolume struct {
	PVCTemplate
	pool Pool
}

func (ch *checker) checkStorageClasses() {
	byClass := map[string][]poolVolume{}
	for _, p := range ch.cluster.Pools {
		for _, c := range p.PVCTemplates {
			byClass[c.Class] = append(byClass[c.Class], poolVolume{c, p})
		}
	}
	if len(byClass) == 0 || ch.skipIfForbidden(storageCheck, "storage classes") {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(byClass)) {
		ch.checkStorageClass(name, byClass[name])
	}
}

func (ch *checker) findStorageClass(name string) (regions.StorageClass, bool) {
	for _, c := range ch.cluster.Resources.StorageClasses {
		if c.Name == name || name == "" && c.Default {
			return c, true
		}
	}
	return regions.StorageClass{}, false
}

func (ch *checker) checkStorageClass(name string, volumes []poolVolume) {
	c, found := ch.findStorageClass(name)
	switch {
	case !found && name == "":
		ch.addFinding(Failed, storageCheck, "the topology specifies no StorageClass, and the cluster has no default StorageClass",
			"set "+ch.volumeField(volumes[0], "className")+"; available StorageClasses: "+ch.joinUsableClasses())
		return
	case !found:
		ch.addFinding(Failed, storageCheck, "StorageClass \""+name+"\" does not exist", "create the StorageClass, or change "+
			ch.volumeField(volumes[0], "className")+"; available StorageClasses: "+ch.joinUsableClasses())
		return
	}
	before := len(ch.findings)
	ch.checkDriver(c, volumes)
	ch.checkDiskAttachable(c, volumes)
	ch.checkMinVolumeSize(c, volumes)
	ch.checkAllowedZones(c, volumes)
	if !c.LateBinding {
		ch.addFinding(Warning, storageCheck, describeClass(c)+" provisions a volume before its pod is scheduled, so the volume determines "+
			"the pod's availability zone", "if the volumes are zonal, use a StorageClass with volumeBindingMode WaitForFirstConsumer")
	}
	if !c.Expandable {
		ch.addFinding(Warning, storageCheck, describeClass(c)+" does not allow volume expansion",
			"if the data may grow, use a StorageClass with `allowVolumeExpansion: true`. Without it, increasing storage.size requires "+
				"`quorate replace --all`")
	}
	smallest := slices.MinFunc(volumes, func(a, b poolVolume) int { return cmp.Compare(a.Size, b.Size) })
	if slow, faster := ch.cluster.Resources.Platform.ExplainSlowDisk(c.Disk, smallest.Size); slow != "" {
		ch.addFinding(Warning, storageCheck, describeClass(c)+" is slow for a database: "+slow,
			"create a StorageClass with "+faster+", and set storage.className to its name. Do this before the first apply, because "+
				"existing volumes cannot change their StorageClass")
	}
	if len(ch.findings) == before {
		ch.addFinding(OK, storageCheck, c.Name+" ("+c.Provisioner+")", "")
	}
}

func describeClass(c regions.StorageClass) string {
	return "StorageClass " + c.Name + " (" + c.Provisioner + ")"
}

// provisioningLevel is the level of a problem that prevents provisioning. It only warns if all replicas already have their volumes.
func provisioningLevel(volumes ...poolVolume) Level {
	if slices.ContainsFunc(volumes, func(v poolVolume) bool { return v.pool.Replicas > 0 }) {
		return Failed
	}
	return Warning
}

func (ch *checker) checkDriver(c regions.StorageClass, volumes []poolVolume) {
	platform, driver, level := ch.cluster.Resources.Platform, regions.CSIDriverOf(c.Provisioner), provisioningLevel(volumes...)
	var nodes, lacking []string
	for _, n := range ch.cluster.Resources.Nodes {
		if slices.ContainsFunc(volumes, func(v poolVolume) bool { return v.pool.canScheduleOn(n) }) {
			nodes = append(nodes, n.Name)
			if platform.DriverState(c.Provisioner, []string{n.Name}) == regions.DriverNotOnNodes {
				lacking = append(lacking, n.Name)
			}
		}
	}
	needs := describeClass(c) + " needs the CSI driver " + driver
	const verify = "check that a pod can mount a PVC of this StorageClass"
	switch state := platform.DriverState(c.Provisioner, nodes); {
	case state == regions.DriverMissing:
		ch.addCodedFinding(level, storageCheck, codeDriverMissing, needs+", which is not installed", ch.missingDriverHint(c, volumes[0]))
	case len(lacking) > 0:
		if state == regions.DriverRunning || ch.cluster.Resources.Scaler != "" {
			level = Warning
		}
		ch.addCodedFinding(level, storageCheck, codeDriverNotOnNodes, fmt.Sprintf("%s, which is not running on %d of the %d eligible "+
			"nodes, such as %s", needs, len(lacking), len(nodes), lacking[0]),
			"check the driver's DaemonSet and its tolerations; `kubectl describe csinode "+lacking[0]+"` lists the node's drivers")
	case state == regions.DriverRegistered:
		ch.addCodedFinding(Warning, storageCheck, codeDriverNotChecked, needs+", which is installed, but no eligible node reports it yet",
			verify)
	case state == regions.DriverUnknown:
		ch.addCodedFinding(Warning, storageCheck, codeDriverNotChecked, needs+", which was not checked: no permission to list CSIDrivers "+
			"and CSINodes", "to see the required permissions, run `quorate rbac --mode preflight`")
	case c.Provisioner == "kubernetes.io/no-provisioner":
		ch.addCodedFinding(Warning, storageCheck, codeDriverNotChecked, describeClass(c)+" provisions no volumes, and its PVs were not "+
			"checked", "create a PV for each PVC before the first apply; `kubectl get pv` lists them")
	case state == regions.DriverNotCSI:
		ch.addCodedFinding(Warning, storageCheck, codeDriverNotChecked, describeClass(c)+" has no CSI driver, so its provisioner was not "+
			"checked", verify)
	}
}

func (ch *checker) missingDriverHint(c regions.StorageClass, v poolVolume) string {
	field, driver := ch.volumeField(v, "className"), regions.CSIDriverOf(c.Provisioner)
	fix := "install " + driver
	if suggested := ch.cluster.Resources.Platform.SuggestedClass(c.Provisioner); suggested != "" {
		return "create a StorageClass with " + suggested + " (volumeBindingMode: WaitForFirstConsumer), and set " + field +
			" to its name; available StorageClasses: " + ch.joinUsableClasses()
	} else if driver == "ebs.csi.aws.com" {
		fix += " (on EKS, the add-on aws-ebs-csi-driver)"
	}
	return fix + ", or change " + field + "; available StorageClasses: " + ch.joinUsableClasses()
}

func (ch *checker) joinUsableClasses() string {
	usable := lists.Filter(ch.cluster.Resources.StorageClasses, func(c regions.StorageClass) bool {
		return ch.cluster.Resources.Platform.DriverState(c.Provisioner, nil) != regions.DriverMissing
	})
	return cmp.Or(strings.Join(lists.Map(usable, func(c regions.StorageClass) string { return c.Name }), ", "), "none")
}

// checkDiskAttachable compares a Compute Engine disk type with those that the nodes' labels list, if they have such labels. Newer machine
// series attach only Hyperdisk (kubernetes-sigs/gcp-compute-persistent-disk-csi-driver, docs/kubernetes/user-guides/dynamic-volumes.md).
func (ch *checker) checkDiskAttachable(c regions.StorageClass, volumes []poolVolume) {
	if regions.CSIDriverOf(c.Provisioner) != "pd.csi.storage.gke.io" || c.Disk == "dynamic" {
		return
	}
	nodes := lists.Filter(ch.cluster.Resources.Nodes, func(n regions.NodeHeadroom) bool {
		return slices.ContainsFunc(volumes, func(v poolVolume) bool { return v.pool.canScheduleOn(n) })
	})
	unfit := lists.Filter(nodes, func(n regions.NodeHeadroom) bool {
		types := attachableDiskTypes(n)
		return len(types) > 0 && !slices.Contains(types, c.Disk)
	})
	if len(unfit) == 0 {
		return
	}
	level := provisioningLevel(volumes...)
	if len(unfit) < len(nodes) || ch.cluster.Resources.Scaler != "" {
		level = Warning
	}
	ch.addCodedFinding(level, storageCheck, codeDiskNotAttachable, fmt.Sprintf("%s provisions %s disks, which %d of the %d eligible "+
		"nodes cannot attach", describeClass(c), c.Disk, len(unfit), len(nodes)), "set "+ch.volumeField(volumes[0], "className")+
		" to a StorageClass with type "+strings.Join(attachableDiskTypes(unfit[0]), " or ")+", or select other nodes")
}

func attachableDiskTypes(n regions.NodeHeadroom) (types []string) {
	for label, value := range n.Labels {
		if disk, found := strings.CutPrefix(label, "disk-type.gke.io/"); found && value == "true" {
			types = append(types, disk)
		}
	}
	return lists.SortedUnique(types)
}

func (ch *checker) checkMinVolumeSize(c regions.StorageClass, volumes []poolVolume) {
	for _, v := range volumes {
		if regions.IsBelowMinSize(v.Size, c.MinSize) {
			ch.addCodedFinding(provisioningLevel(v), storageCheck, codeVolumeTooSmall, fmt.Sprintf("volume %s of StatefulSet %s requests "+
				"%s, but the minimum of %s, with disk type %s, is %s", v.Name, v.pool.Name, formatBytes(v.Size), describeClass(c), c.Disk,
				formatBytes(c.MinSize)), "set "+ch.volumeField(v, "size")+": "+formatBytes(c.MinSize)+" or more")
		}
	}
}

func formatBytes(n int64) string { return resource.NewQuantity(n, resource.BinarySI).String() }

// checkAllowedZones compares the class's allowedTopologies with the availability zones that the replicas must run in.
func (ch *checker) checkAllowedZones(c regions.StorageClass, volumes []poolVolume) {
	allowed := ch.cluster.Resources.ClassZones[c.Name]
	if len(allowed) == 0 {
		return
	}
	level := Warning
	var excluded []string
	for _, v := range volumes {
		zones := v.pool.Zones
		if len(zones) == 0 {
			zones = ch.cluster.Zones
		}
		outside := lists.Difference(zones, allowed)
		if excluded = append(excluded, outside...); len(zones) > 0 && len(outside) == len(zones) && v.pool.Replicas > 0 {
			level = Failed
		}
	}
	if len(excluded) > 0 {
		ch.addCodedFinding(level, storageCheck, codeZoneNotAllowed, describeClass(c)+" provisions no volumes in availability zones: "+
			strings.Join(lists.SortedUnique(excluded), ", "), "use a StorageClass whose allowedTopologies include them; this one allows "+
			strings.Join(allowed, ", "))
	}
}

// volumeField returns where a volume's size or className is set: a path in the topology, or a field in the user's manifests.
func (ch *checker) volumeField(v poolVolume, field string) string {
	t := ch.settings.Topology
	if t == nil {
		return "storage." + field
	}
	cluster, _ := t.ClusterByName(ch.cluster.Cluster)
	path, rendered := "spec.storage", t.StorageOf(cluster)
	if isSet(cluster.Storage, field) {
		path = clusterPath(t, cluster.Name) + ".storage"
	}
	for _, sidecar := range t.ProfileFacts().Sidecars {
		if sidecar.Name == v.Name {
			if rendered = t.SidecarOf(v.Name, cluster).Storage; field == "size" || isSet(t.Spec.Sidecars[v.Name].Storage, field) {
				path = "spec.sidecars." + v.Name + ".storage"
			}
		}
	}
	size, _ := resource.ParseQuantity(rendered.Size) // the topology is valid; with spec.base, the size is empty
	inManifest := " of volumeClaimTemplate " + v.Name + " in your patch or component"
	if t.Spec.Base != "" {
		inManifest = " of volumeClaimTemplate " + v.Name + " in " + t.Spec.Base
	}
	switch {
	case field == "size" && (t.Spec.Base != "" || size.Value() != v.Size):
		return "resources.requests.storage" + inManifest
	case field != "size" && (t.Spec.Base != "" || rendered.ClassName != v.Class):
		return "storageClassName" + inManifest
	}
	return path + "." + field
}

func isSet(s regions.Storage, field string) bool {
	return field == "size" && s.Size != "" || field != "size" && s.ClassName != ""
}

// clusterPath returns a cluster's location in the topology, such as spec.regions[0].clusters[1].
func clusterPath(t *regions.Topology, name string) string {
	for i, region := range t.Spec.Regions {
		if j := slices.IndexFunc(region.Clusters, func(c regions.Cluster) bool { return c.Name == name }); j >= 0 {
			return fmt.Sprintf("spec.regions[%d].clusters[%d]", i, j)
		}
	}
	return "spec"
}
