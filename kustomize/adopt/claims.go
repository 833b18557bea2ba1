package adopt

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// claimTemplate is an entry of volumeClaimTemplates, or the template of a generic ephemeral volume.
type claimTemplate struct {
	name              string
	path              string // JSON pointer in the StatefulSet
	nameTest          string // fails the patch if another volume moves to this index
	spec, annotations map[string]any
}

func claimTemplatesOf(set map[string]any) []claimTemplate {
	var out []claimTemplate
	add := func(name, path, namePath string, template map[string]any) {
		out = append(out, claimTemplate{
			name, path, jsonOp("test", namePath, name), fields(template, "spec"), fields(template, "metadata", "annotations"),
		})
	}
	for i, claim := range items(set, "spec", "volumeClaimTemplates") {
		path := fmt.Sprintf("/spec/volumeClaimTemplates/%d", i)
		add(nameOf(claim), path, path+"/metadata/name", claim)
	}
	for i, volume := range items(set, "spec", "template", "spec", "volumes") {
		if template := fields(volume, "ephemeral", "volumeClaimTemplate"); template != nil {
			path := fmt.Sprintf("%s/volumes/%d", podSpecPath, i)
			add(text(volume, "name"), path+"/ephemeral/volumeClaimTemplate", path+"/name", template)
		}
	}
	return out
}

// adaptClaims patches a new cluster's PVC templates so that its PVCs are provisioned dynamically and start empty.
func (w *way) adaptClaims(c *collected, set map[string]any) {
	for _, claim := range claimTemplatesOf(set) {
		w.removeBindings(c, set, claim)
		w.chooseStorageClass(c, set, claim)
		ref := ClassRef{"VolumeAttributesClass", text(claim.spec, "volumeAttributesClassName")}
		if ref.Name != "" && w.lacksClass(c, ref) {
			c.addPatch("The cluster has no VolumeAttributesClass "+ref.Name+".", set, claim.nameTest,
				jsonOp("remove", claim.path+"/spec/volumeAttributesClassName", nil))
			w.note("%s has no VolumeAttributesClass %s, so %s removes volumeAttributesClassName from volume %s in that cluster. Check "+
				"that the StorageClass alone provides enough IOPS and throughput", c.Name, regions.InLine(ref.Name), SpreadFile, claim.name)
		}
	}
}

// removeBindings removes the references to snapshots, PVs, nodes and provisioners of the source cluster. A data source is removed
// even if the new cluster has one of that name: a new replica must join with an empty volume, not with another member's identity.
func (w *way) removeBindings(c *collected, set map[string]any, claim claimTemplate) {
	var ops []string
	remove := func(path string, object map[string]any, key, description string) {
		if object[key] == nil {
			return
		}
		ops = append(ops, removeOps(claim.path+path, object, []string{key})...)
		w.note("volume \"%s\" has %s, which is valid only in the original cluster. In the new clusters, %s removes this setting, so "+
			"their PVCs start empty", claim.name, description, SpreadFile)
	}
	for _, key := range []string{"dataSource", "dataSourceRef"} {
		remove("/spec", claim.spec, key, key+" "+regions.InLine(text(claim.spec, key, "kind")+"/"+text(claim.spec, key, "name")))
	}
	remove("/spec", claim.spec, "selector", "a PV selector")
	remove("/spec", claim.spec, "volumeName", "volumeName "+regions.InLine(text(claim.spec, "volumeName")))
	for _, key := range []string{
		"volume.alpha.kubernetes.io/storage-class", "volume.beta.kubernetes.io/storage-provisioner",
		"volume.kubernetes.io/storage-provisioner", "volume.kubernetes.io/selected-node", "pv.kubernetes.io/bind-completed",
		"pv.kubernetes.io/bound-by-controller",
	} {
		remove("/metadata/annotations", claim.annotations, key, "annotation "+key)
	}
	if len(ops) > 0 {
		c.addPatch("These settings of volume "+claim.name+" only apply to the original cluster.", set,
			slices.Insert(ops, 0, claim.nameTest)...)
	}
}

// chooseStorageClass uses a new cluster's default StorageClass if it lacks the base's. The beta annotation takes precedence over
// storageClassName, so it is converted to that field. An empty class would disable dynamic provisioning.
func (w *way) chooseStorageClass(c *collected, set map[string]any, claim claimTemplate) {
	const annotation = corev1.BetaStorageClassAnnotation
	written, isSet := claim.spec["storageClassName"].(string)
	class, why := written, ""
	ops := removeOps(claim.path+"/metadata/annotations", claim.annotations, []string{annotation})
	if len(ops) > 0 {
		class, why = text(claim.annotations, annotation), "storageClassName replaces the deprecated annotation."
		w.note("volume %s sets its StorageClass (%q) with the deprecated annotation %s. In the new clusters, %s uses storageClassName "+
			"instead", claim.name, class, annotation, SpreadFile)
	}
	if class == "" && (isSet || len(ops) > 0) {
		why = "An empty StorageClass binds only to PVs that were created in advance."
		w.note("volume \"%s\" has storageClassName \"\", so it binds only to PVs that were created in advance. In the new clusters, %s "+
			"uses the default StorageClass instead", claim.name, SpreadFile)
	}
	if available := w.availableStorageClass(c, claim, class); available != class {
		class, why = available, "The cluster has no StorageClass "+class+", so its default StorageClass is used."
	}
	switch {
	case class == "":
		ops = append(ops, removeOps(claim.path+"/spec", claim.spec, []string{"storageClassName"})...)
	case class != written:
		ops = append(ops, jsonOp("add", claim.path+"/spec/storageClassName", class))
	}
	if why != "" {
		c.addPatch(why, set, slices.Insert(ops, 0, claim.nameTest)...)
	}
}

// availableStorageClass returns the wanted class (empty: the default), or the cluster's default if it lacks that class.
func (w *way) availableStorageClass(c *collected, claim claimTemplate, wanted string) string {
	classes := c.Offers.StorageClasses
	usual := slices.IndexFunc(classes, func(s regions.StorageClass) bool { return s.Default })
	switch {
	case slices.Contains(c.Offers.NotLooked, "storage classes"):
		if wanted != "" {
			w.lacksClass(c, ClassRef{"StorageClass", wanted})
		}
	case slices.ContainsFunc(classes, func(s regions.StorageClass) bool { return s.Name == wanted }):
	case usual < 0:
		w.note("%s has neither the StorageClass of volume \"%s\" nor a default StorageClass. Create the StorageClass first, or select "+
			"another class with a patch in %s", c.Name, claim.name, SpreadFile)
	case wanted != "":
		w.note("%s has no StorageClass \"%s\", so %s uses the cluster's default StorageClass, \"%s\". Check that this class is suitable "+
			"for the database", c.Name, wanted, SpreadFile, classes[usual].Name)
		return classes[usual].Name
	}
	return wanted
}
