package kustomize

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// userBase is the kustomize directory of spec.base and the directories that it includes.
type userBase struct {
	files map[string][]byte // by path below base/ in the rendering
	dir   string            // the path of spec.base in files
	// containers and services map each StatefulSet to its container names and its governing Service.
	containers   map[string][]string
	services     map[string]string
	volumes      map[string][]string // by StatefulSet
	hasNamespace bool                // the manifests include a Namespace
	// dns is keyed by cluster, then StatefulSet. The cluster "" holds the defaults.
	dns   map[string]map[string]podDNSSettings
	umask fs.FileMode // see Rendering.Umask
}

// readUserBase reads dir in root and checks everything that its kustomizations reference. Remote resources are rejected, because they
// could change after the plan is approved.
func readUserBase(root fs.FS, dir string) (userBase, error) {
	tree := newBaseFileTree(root, dir)
	if err := tree.loadDir(dir); err != nil {
		return userBase{}, err
	}
	if findKustomizationFile(tree.files, dir) == "" {
		return userBase{}, missingKustomizationError(tree)
	}
	r := newBaseReader(tree)
	r.readDir(dir, inheritedSettings{})
	b := userBase{dns: map[string]map[string]podDNSSettings{"": r.dnsByStatefulSet()}}
	r.readClusterComponents(b.dns)
	if err := asError(r.problems); err != nil {
		return userBase{}, err
	}
	b.containers, b.services, b.hasNamespace = r.containersByStatefulSet(), r.servicesByStatefulSet(), r.hasNamespace
	b.volumes = map[string][]string{}
	for _, sts := range r.statefulSets {
		b.volumes[sts.name] = sts.volumes
	}
	b.files, b.dir = tree.filesFromCommonRoot()
	b.umask = tree.umask
	return b, nil
}

// missingKustomizationError suggests what to put in the kustomization, or which directory may have been intended.
func missingKustomizationError(t *baseFileTree) error {
	for _, name := range kustomizationFileNames() {
		if reason, unreadable := t.unreadable[path.Join(t.dir, name)]; unreadable {
			return fmt.Errorf("spec.base: %s %s", name, reason)
		}
	}
	if t.isHelmChart(t.dir) {
		return errors.New("spec.base is a Helm chart; " + helmChartHint + ". Then set spec.base to the directory of that " +
			"kustomization.yaml")
	}
	var manifests, subdirs []string
	for _, file := range slices.Sorted(maps.Keys(t.files)) {
		name := t.displayPath(file)
		switch {
		case slices.Contains(kustomizationFileNames(), path.Base(name)):
			subdirs = append(subdirs, path.Dir(name))
		case hasYAMLExtension(name) && !strings.Contains(name, "/"):
			manifests = append(manifests, name)
		}
	}
	switch {
	case len(manifests) == 0 && len(subdirs) > 0:
		return fmt.Errorf("spec.base has no kustomization.yaml, but these subdirectories do: %s. Set spec.base to the directory that "+
			"you would pass to `kubectl kustomize`", strings.Join(subdirs, ", "))
	case len(manifests) == 0:
		return errors.New("spec.base contains no kustomization.yaml and no other YAML files: check the path")
	}
	return fmt.Errorf("spec.base has no kustomization.yaml; create one with resources: [%s]", strings.Join(manifests, ", "))
}

// copyInto copies the files to base/. They are unchanged except for UTF-8 conversion and the effect of stripLiveFields.
func (b userBase) copyInto(files map[string][]byte) {
	for name, data := range b.files {
		files[path.Join("base", name)] = data
	}
}

// fillOverlayValues sets the values that depend on the base: its path, whether it has a Namespace, and each pool's DNS settings and
// database container.
func (b userBase) fillOverlayValues(v *templateValues, t *regions.Topology, c regions.Cluster) []error {
	var errs []error
	v.BaseHasNamespace = b.hasNamespace
	v.Base, v.Component = path.Join(v.Base, b.dir), b.clusterComponentPath(c)
	dns, hasComponent := b.dns[c.Name]
	if !hasComponent {
		dns = b.dns[""]
	}
	for i, pool := range t.Pools(c) {
		containers, ok := b.containers[pool.Name]
		if !ok {
			errs = append(errs, missingStatefulSetError(c, pool, slices.Sorted(maps.Keys(b.containers))))
			continue
		}
		v.Pools[i].Searches, v.Pools[i].Options = dns[pool.Name].searchesAndOptions(c.Namespace, c.DNSDomain())
		v.Pools[i].dnsPolicy, _ = dns[pool.Name]["dnsPolicy"].(string)
		if v.MountedAt != "" && slices.Contains(b.volumes[pool.Name], v.Volume) {
			errs = append(errs, fmt.Errorf("spec.base: StatefulSet %s has a volume named \"%s\", a name that quorate reserves for "+
				"certificates. Rename the volume", pool.Name, v.Volume))
		}
		if v.Image == "" && !v.Expansion {
			continue
		}
		container, err := chooseDatabaseContainer(pool.Name, userBaseContainer(t), containers)
		if err != nil {
			errs = append(errs, err)
		}
		if v.Container = container; v.Image != "" {
			v.Pools[i].Container = container
		}
	}
	return errs
}

// userBaseContainer returns the name of the database container in spec.base, or "" if it is not specified. A built-in profile's container
// name only applies to its own manifests.
func userBaseContainer(t *regions.Topology) string {
	if t.Spec.Container == "" && t.UsesProfileDirectory() {
		return t.ProfileFacts().Container
	}
	return t.Spec.Container
}

// chooseDatabaseContainer returns the container whose image spec.image replaces.
func chooseDatabaseContainer(pool, wanted string, containers []string) (string, error) {
	switch {
	case wanted != "" && slices.Contains(containers, wanted):
		return wanted, nil
	case wanted != "":
		return "", fmt.Errorf("spec.container: StatefulSet %s has no container %q (available: %s). Correct the container name. If your "+
			"StatefulSets run different images, set the images in spec.base, and remove spec.image and spec.container", pool, wanted,
			strings.Join(containers, ", "))
	case len(containers) == 1:
		return containers[0], nil
	default:
		return "", fmt.Errorf("spec.container is missing, and StatefulSet %s has several containers (%s). Set spec.container to the "+
			"name of the database container", pool, strings.Join(containers, ", "))
	}
}

// missingStatefulSetError lists the available StatefulSets. For a cluster without pools, it explains that the StatefulSet must have the
// deployment's name.
func missingStatefulSetError(c regions.Cluster, pool regions.PoolSize, statefulSets []string) error {
	available := "no apps/v1 StatefulSet"
	switch len(statefulSets) {
	case 0:
	case 1:
		available = "the StatefulSet " + statefulSets[0]
	default:
		available = "the StatefulSets " + strings.Join(statefulSets, ", ")
	}
	if len(c.Pools) == 0 && len(statefulSets) > 0 {
		return fmt.Errorf("spec.base has no StatefulSet named %q (the topology's metadata.name). It has %s. To use a StatefulSet with a "+
			"different name, replace the cluster's \"replicas\" field in the topology with `pools: {%s: %d}`", pool.Name, available,
			statefulSets[0], pool.Replicas)
	}
	return fmt.Errorf("the topology lists %q under \"pools\", but no StatefulSet has that name. spec.base has %s", pool.Name, available)
}

func hasYAMLExtension(name string) bool {
	ext := path.Ext(name)
	return ext == ".yaml" || ext == ".yml"
}
