package kustomize

import (
	"fmt"
	"path"
	"regexp"
	"slices"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

// AddIdentity completes the rendering of a topology with spec.identity: it appends to each overlay the patches that add the variables
// and files to the pods. Call it once, after AddReferencedFiles. built has each cluster's objects as built before this call; a cluster or
// StatefulSet that is missing from it is skipped.
//
// The patches are JSON patches for the final list of containers. A strategic merge patch would reorder the containers, and could not
// cover sidecars that other patches add.
func (r Rendering) AddIdentity(t *regions.Topology, p profiles.Profile, built map[string][]map[string]any) error {
	if !t.HasIdentity() {
		return nil
	}
	var all *multierror.Error
	for _, o := range r.Overlays {
		c, _ := t.ClusterByName(o.Cluster)
		for _, pool := range t.Pools(c) {
			sts := manifest.FindObject(built[c.Name], "StatefulSet", pool.Name)
			if sts == nil {
				continue
			}
			operations, errs := identityPatch(t, p, c, sts)
			if len(errs) > 0 {
				all = multierror.Append(all, prefixWithCluster(c, errs))
			} else if err := r.appendIdentityPatch(t, o, pool.Name, operations); err != nil {
				return err
			}
		}
	}
	return asError(all)
}

const identityPatchComment = `
#
# Adds the variables and files of spec.identity to every container. The variables come
# first in env, so that the container's other variables can refer to them.
`

func (r Rendering) appendIdentityPatch(t *regions.Topology, o Overlay, pool string, operations []jsonPatchOperation) error {
	file := "identity-" + pool + ".yaml"
	text, err := marshalIndentedYAML(operations)
	if err != nil {
		return fmt.Errorf("cannot write the identity patch of cluster %s: %w", o.Cluster, err)
	}
	target := &regions.PatchTarget{Group: "apps", Kind: "StatefulSet", Name: regexp.QuoteMeta(pool)}
	r.Files[path.Join(o.Dir, file)] = []byte(generatedFileHeader(t) + identityPatchComment + text)
	return r.appendPatches(o, patchEntry{Target: target, Path: file})
}

// identityPatch returns the operations for one StatefulSet, or the conflicts with its manifest.
func identityPatch(t *regions.Topology, p profiles.Profile, c regions.Cluster, sts map[string]any) ([]jsonPatchOperation, []error) {
	const podPath = "/spec/template/spec"
	additions, pod := identityAdditions(t, p, c, objectName(sts)), asMap(nestedField(sts, "spec", "template", "spec"))
	database, err := additions.databaseContainerOf(t, p, sts)
	if err != nil {
		return nil, []error{err}
	}
	b := podPatchBuilder{statefulSet: objectName(sts)}
	for _, list := range []string{"initContainers", "containers"} {
		for i, container := range objectList(pod, list) {
			at, owner := fmt.Sprintf("%s/%s/%d", podPath, list, i), fmt.Sprintf("container %v", container["name"])
			mounts, env := additions.mounts, additions.env
			if container["name"] == database {
				mounts, env = slices.Concat(mounts, additions.databaseMounts), slices.Concat(env, additions.databaseEnv)
			}
			b.operations = append(b.operations, jsonPatchOperation{"test", at + "/name", container["name"]})
			b.checkConflicts(owner+" sets the variable", objectList(container, "env"), env, "name")
			b.checkConflicts(owner+" mounts a volume at", objectList(container, "volumeMounts"), mounts, "mountPath")
			b.insertEntries(at, container, "env", 0, env)
			b.insertEntries(at, container, "volumeMounts", len(objectList(container, "volumeMounts")), mounts)
		}
	}
	if t.MountsCertificates() && p.Certificates.ReadableBy != "" && nestedField(pod, "securityContext", "fsGroup") == nil &&
		t.Spec.PodSecurity != regions.PodSecurityOpenShift { // OpenShift assigns the group
		b.errs = append(b.errs, fmt.Errorf("StatefulSet %s could not read its certificates, because the profile sets "+
			"certificates.readableBy; set securityContext.fsGroup in its pod template in spec.base", objectName(sts)))
	}
	b.checkConflicts("the pod template has the volume", objectList(pod, "volumes"), additions.volumes, "name")
	if pod != nil { // otherwise the StatefulSet is invalid, which is reported elsewhere
		b.insertEntries(podPath, pod, "volumes", len(objectList(pod, "volumes")), additions.volumes)
	}
	return b.operations, b.errs
}

// podPatchBuilder accumulates the JSON patch of one StatefulSet.
type podPatchBuilder struct {
	statefulSet string
	operations  []jsonPatchOperation
	errs        []error
}

// insertEntries inserts entries at an index of a list in parent, whose JSON pointer is parentPath. It creates the list if it is empty.
func (b *podPatchBuilder) insertEntries(parentPath string, parent map[string]any, list string, index int, entries []map[string]any) {
	if len(objectList(parent, list)) == 0 {
		b.operations = append(b.operations, jsonPatchOperation{"add", parentPath + "/" + list, entries})
		return
	}
	for i, entry := range entries {
		b.operations = append(b.operations, jsonPatchOperation{"add", fmt.Sprintf("%s/%s/%d", parentPath, list, index+i), entry})
	}
}

// checkConflicts reports the added entries whose key an existing entry already has.
func (b *podPatchBuilder) checkConflicts(subject string, existing, added []map[string]any, key string) {
	for _, entry := range added {
		if slices.ContainsFunc(existing, func(other map[string]any) bool { return other[key] == entry[key] }) {
			b.errs = append(b.errs, fmt.Errorf("StatefulSet %s: %s %v, which spec.identity also adds. Rename or remove it in your "+
				"manifests and patches", b.statefulSet, subject, entry[key]))
		}
	}
}
