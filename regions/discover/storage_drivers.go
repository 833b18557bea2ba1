package discover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// minSidecarVolume is the minimum of Hyperdisk Balanced and of EBS io2. Sidecars get it everywhere, so that the topology also suits a
// StorageClass that is created or chosen later.
const minSidecarVolume = 4 * gibibyte

const driverEBS, driverGoogle = "ebs.csi.aws.com", "pd.csi.storage.gke.io"

func (f ProposedCluster) driverState(c Class) regions.DriverState {
	return f.facts.Platform.DriverState(c.Provisioner, lists.Map(untaintedNodes(f.facts), func(n Node) string { return n.Name }))
}

// usableClasses omits the StorageClasses whose driver is not installed, or whose disks no node can attach or will be able to.
func (f ProposedCluster) usableClasses() []Class {
	return lists.Filter(f.facts.Classes, func(c Class) bool {
		return f.driverState(c) != regions.DriverMissing && (f.canAttach(c) || f.facts.Autoscaler != "")
	})
}

// attachableDisks returns the disk types that the nodes support, or nil unless all of them list theirs and no others are created.
func (f ProposedCluster) attachableDisks() []string {
	nodes := untaintedNodes(f.facts)
	if f.facts.SizesNodesForPods || slices.ContainsFunc(nodes, func(n Node) bool { return len(n.DiskTypes) == 0 }) {
		return nil
	}
	return lists.SortedUnique(lists.FlatMap(nodes, func(n Node) []string { return n.DiskTypes }))
}

func (f ProposedCluster) canAttach(c Class) bool {
	disks := f.attachableDisks()
	return regions.CSIDriverOf(c.Provisioner) != driverGoogle || c.Disk == "dynamic" || len(disks) == 0 || slices.Contains(disks, c.Disk)
}

// driverDoubt returns why a class may give a pod no volume, or "".
func (f ProposedCluster) driverDoubt(c Class) string {
	driver := regions.CSIDriverOf(c.Provisioner)
	switch state := f.driverState(c); {
	case state == regions.DriverMissing:
		return "its CSI driver " + driver + " is not installed"
	case state == regions.DriverNotOnNodes:
		return "no node runs its CSI driver " + driver
	case state == regions.DriverUnknown && f.facts.Platform.AutoMode && driver == driverEBS:
		return "EKS Auto Mode does not include its CSI driver " + driver
	case !f.canAttach(c):
		return "no node can attach disks of type " + c.Disk
	case c.Provisioner == "kubernetes.io/no-provisioner":
		return "it has no provisioner, so you must create its PVs"
	}
	return ""
}

// chosenClassName returns the StorageClass that the file gives a cluster, or "".
func (b storageClassChooser) chosenClassName(f ProposedCluster) string {
	if !b.needsPerClusterClasses() {
		return cmp.Or(b.choices.Class, b.bestCommonClass())
	}
	name, _ := b.chooseClusterClass(f)
	return name
}

// raiseToMinimum returns a size of at least floor bytes that every cluster's StorageClass can provision.
func (b storageClassChooser) raiseToMinimum(size string, floor int64) string {
	for _, f := range b.clusters {
		c, _ := findStorageClass(f, b.chosenClassName(f))
		floor = max(floor, c.MinSize)
	}
	if bytes := regions.QuantityBytes(size); bytes > 0 && regions.IsBelowMinSize(bytes, floor) { // validation reports an invalid size
		return fmt.Sprintf("%dGi", floor/gibibyte)
	}
	return size
}

// storageTasks lists the StorageClasses to create, and a size that differs from the user's.
func (b storageClassChooser) storageTasks() []string {
	if !b.profile.HasBuiltinManifests() {
		return nil
	}
	var problems []string
	clusters := map[string][]string{} // by problem
	for _, f := range b.clusters {
		if problem := b.storageProblem(f); problem != "" {
			if clusters[problem] == nil {
				problems = append(problems, problem)
			}
			clusters[problem] = append(clusters[problem], f.Cluster)
		}
	}
	out := lists.Map(problems, func(problem string) string { return "in " + strings.Join(clusters[problem], ", ") + ", " + problem })
	if size := b.raiseToMinimum(b.choices.Size, 0); size != b.choices.Size {
		out = append(out, "review storage.size, which was raised from "+b.choices.Size+" to the StorageClass's minimum of "+size)
	}
	return append(out, b.slowClassWarnings()...)
}

// storageProblem returns why a cluster may not provision the volumes and what to create, or "".
func (b storageClassChooser) storageProblem(f ProposedCluster) string {
	if !b.couldListClasses(f) {
		return ""
	}
	name := b.chosenClassName(f)
	at := slices.IndexFunc(f.facts.Classes, func(c Class) bool { return c.Name == name })
	switch {
	case name != "" && at < 0:
		return "StorageClass " + name + " does not exist. Create it" + describeClassToCreate(f)
	case name == "" && len(f.facts.Classes) == 0:
		return "there is no StorageClass. Create one" + describeClassToCreate(f) + setClassName
	}
	c := f.facts.Classes[max(at, 0)]
	if doubt := f.driverDoubt(c); doubt != "" {
		remedy := "Create a StorageClass"
		if f.driverState(c) == regions.DriverMissing && !f.facts.Platform.AutoMode {
			remedy = "Install that driver and re-run init. Alternatively, create a StorageClass"
		}
		return "StorageClass " + c.Name + " is unsuitable, because " + doubt + ". " + remedy + describeClassToCreate(f) + setClassName
	}
	if f.driverState(c) == regions.DriverUnknown && c.Provisioner != "" {
		return "check that the CSI driver " + regions.CSIDriverOf(c.Provisioner) + " of StorageClass " + c.Name + " is installed " +
			"(kubectl get csidrivers). init lacks the permission to list CSIDrivers and CSINodes"
	}
	return ""
}

const setClassName = ", and set it as storage.className (--storage-class)"

// describeClassToCreate continues a sentence that asks for a StorageClass.
func describeClassToCreate(f ProposedCluster) string {
	const settings = "volumeBindingMode: WaitForFirstConsumer and allowVolumeExpansion: true"
	if suggested := f.facts.Platform.SuggestedClass(driverEBS); suggested != "" {
		return " with " + suggested + ", " + settings
	}
	for _, disk := range []string{"hyperdisk-balanced", "pd-ssd"} {
		if slices.Contains(f.attachableDisks(), disk) {
			return " with provisioner " + driverGoogle + " and type " + disk + ", " + settings
		}
	}
	return " for a CSI driver that is installed, with " + settings
}
