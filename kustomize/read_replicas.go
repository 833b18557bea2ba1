package kustomize

import (
	"path"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// readReplicaValues are the settings of one cluster's read replicas, with the cluster's overrides. They are zero if it has none.
type readReplicaValues struct {
	Name                      string // of the StatefulSet and its Service
	StateConfigMap            string
	Replicas                  int
	StorageClass, StorageSize string
	Requests, Limits          map[string]string
}

func readReplicaTemplateValues(t *regions.Topology, c regions.Cluster) (v readReplicaValues) {
	if c.ReadReplicas > 0 {
		v = readReplicaValues{
			Name: t.ReadPool(), Replicas: c.ReadReplicas, StorageClass: t.StorageOf(c).ClassName, StorageSize: t.StorageOf(c).Size,
		}
		v.StateConfigMap = regions.StateConfigMapName(t.Metadata.Name)
		v.Requests, v.Limits = t.ReadReplicaResourcesOf(c).WithDefaults()
	}
	return v
}

func renderReadReplicas(files map[string][]byte, dir string, p profiles.Profile, v templateValues) error {
	if v.Readers.Name == "" {
		return nil
	}
	return renderTemplateDir(files, p.Templates(), profiles.ReadReplicasDir, path.Join(dir, profiles.ReadReplicasDir), v)
}
