package adopt

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// pvcTemplate is an entry of volumeClaimTemplates, or the template of a generic ephemeral volume.
type pvcTemplate struct {
	name              string
	path              string // JSON pointer in the StatefulSet
	nameTest          string // fails the patch if another volume moves to this index
	spec, annotations map[string]any
}

func pvcTemplatesOf(sts map[string]any) []pvcTemplate {
	var out []pvcTemplate
	add := func(name, path, namePath string, template map[string]any) {
		out = append(out, pvcTemplate{
			name, path, formatJSONPatchOp("test", namePath, name), nestedMap(template, "spec"), nestedMap(template, "metadata",
				"annotations"),
		})
	}
	for i, pvc := range nestedObjects(sts, "spec", "volumeClaimTemplates") {
		path := fmt.Sprintf("/spec/volumeClaimTemplates/%d", i)
		add(objectName(pvc), path, path+"/metadata/name", pvc)
	}
	for i, volume := range nestedObjects(sts, "spec", "template", "spec", "volumes") {
		if template := nestedMap(volume, "ephemeral", "volumeClaimTemplate"); template != nil {
			path := fmt.Sprintf("%s/volumes/%d", podSpecPath, i)
			add(nestedString(volume, "name"), path+"/ephemeral/volumeClaimTemplate", path+"/name", template)
		}
	}
	return out
}

// adaptPVCTemplates patches a new cluster's PVC templates so that its PVCs are provisioned dynamically and start empty.
func (w *regionExpansion) adaptPVCTemplates(c *clusterInventory, sts map[string]any) {
	for _, pvc := range pvcTemplatesOf(sts) {
		w.removeSourceVolumeBindings(c, sts, pvc)
		w.chooseStorageClass(c, sts, pvc)
		ref := ClassRef{"VolumeAttributesClass", nestedString(pvc.spec, "volumeAttributesClassName")}
		if ref.Name != "" && w.lacksClass(c, ref) {
			c.addPatch("The cluster has no VolumeAttributesClass "+ref.Name+".", sts, pvc.nameTest,
				formatJSONPatchOp("remove", pvc.path+"/spec/volumeAttributesClassName", nil))
			w.addNote("%s has no VolumeAttributesClass %s, so %s removes volumeAttributesClassName from volume %s in that cluster. Check "+
				"that the StorageClass alone provides enough IOPS and throughput", c.Name, texts.SafeValue(ref.Name),
				RegionExpansionFile, pvc.name)
		}
	}
}

// removeSourceVolumeBindings removes the references to snapshots, PVs, nodes and provisioners of the source cluster. A data source is
// removed even if the new cluster has one of that name: a new replica must join with an empty volume, not with another member's identity.
func (w *regionExpansion) removeSourceVolumeBindings(c *clusterInventory, sts map[string]any, pvc pvcTemplate) {
	var ops []string
	remove := func(path string, object map[string]any, key, description string) {
		if object[key] == nil {
			return
		}
		ops = append(ops, jsonPatchRemoveOps(pvc.path+path, object, []string{key})...)
		w.addNote("volume \"%s\" has %s, which is valid only in the original cluster. In the new clusters, %s removes this setting, so "+
			"their PVCs start empty", pvc.name, description, RegionExpansionFile)
	}
	for _, key := range []string{"dataSource", "dataSourceRef"} {
		remove("/spec", pvc.spec, key, key+" "+texts.SafeValue(nestedString(pvc.spec, key, "kind")+"/"+nestedString(pvc.spec, key,
			"name")))
	}
	remove("/spec", pvc.spec, "selector", "a PV selector")
	remove("/spec", pvc.spec, "volumeName", "volumeName "+texts.SafeValue(nestedString(pvc.spec, "volumeName")))
	for _, key := range []string{
		"volume.alpha.kubernetes.io/storage-class", "volume.beta.kubernetes.io/storage-provisioner",
		"volume.kubernetes.io/storage-provisioner", "volume.kubernetes.io/selected-node", "pv.kubernetes.io/bind-completed",
		"pv.kubernetes.io/bound-by-controller",
	} {
		remove("/metadata/annotations", pvc.annotations, key, "annotation "+key)
	}
	if len(ops) > 0 {
		c.addPatch("These settings of volume "+pvc.name+" only apply to the original cluster.", sts,
			slices.Insert(ops, 0, pvc.nameTest)...)
	}
}

// chooseStorageClass uses a new cluster's default StorageClass if it lacks the base's. The beta annotation takes precedence over
// storageClassName, so it is converted to that field. An empty class would disable dynamic provisioning.
func (w *regionExpansion) chooseStorageClass(c *clusterInventory, sts map[string]any, pvc pvcTemplate) {
	const annotation = corev1.BetaStorageClassAnnotation
	specified, isSet := pvc.spec["storageClassName"].(string)
	class, reason := specified, ""
	ops := jsonPatchRemoveOps(pvc.path+"/metadata/annotations", pvc.annotations, []string{annotation})
	if len(ops) > 0 {
		class, reason = nestedString(pvc.annotations, annotation), "storageClassName replaces the deprecated annotation."
		w.addNote("volume %s sets its StorageClass (%q) with the deprecated annotation %s. In the new clusters, %s uses storageClassName "+
			"instead", pvc.name, class, annotation, RegionExpansionFile)
	}
	if class == "" && (isSet || len(ops) > 0) {
		reason = "An empty StorageClass binds only to PVs that were created in advance."
		w.addNote("volume \"%s\" has storageClassName \"\", so it binds only to PVs that were created in advance. In the new clusters, %s "+
			"uses the default StorageClass instead", pvc.name, RegionExpansionFile)
	}
	if available := w.availableStorageClass(c, pvc, class); available != class {
		class, reason = available, "The cluster has no StorageClass "+class+", so its default StorageClass is used."
	}
	switch {
	case class == "":
		ops = append(ops, jsonPatchRemoveOps(pvc.path+"/spec", pvc.spec, []string{"storageClassName"})...)
	case class != specified:
		ops = append(ops, formatJSONPatchOp("add", pvc.path+"/spec/storageClassName", class))
	}
	if reason != "" {
		c.addPatch(reason, sts, slices.Insert(ops, 0, pvc.nameTest)...)
	}
}

// availableStorageClass returns the wanted class (empty: the default), or the cluster's default if it lacks that class.
func (w *regionExpansion) availableStorageClass(c *clusterInventory, pvc pvcTemplate, wanted string) string {
	classes := c.Resources.StorageClasses
	defaultIndex := slices.IndexFunc(classes, func(s regions.StorageClass) bool { return s.Default })
	switch {
	case slices.Contains(c.Resources.Forbidden, "storage classes"):
		if wanted != "" {
			w.lacksClass(c, ClassRef{"StorageClass", wanted})
		}
	case slices.ContainsFunc(classes, func(s regions.StorageClass) bool { return s.Name == wanted }):
	case defaultIndex < 0:
		w.addNote("%s has neither the StorageClass of volume \"%s\" nor a default StorageClass. Create the StorageClass first, or select "+
			"another class with a patch in %s", c.Name, pvc.name, RegionExpansionFile)
	case wanted != "":
		w.addNote("%s has no StorageClass \"%s\", so %s uses the cluster's default StorageClass, \"%s\". Check that this class is "+
			"suitable "+
			"for the database", c.Name, wanted, RegionExpansionFile, classes[defaultIndex].Name)
		return classes[defaultIndex].Name
	}
	return wanted
}
