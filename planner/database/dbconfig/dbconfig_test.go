package dbconfig

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// A value that looks like a placeholder must reach the command unchanged.
func TestDesiredFormat(t *testing.T) {
	t.Parallel()
	memoryLimit := func(size string) regions.Resources {
		return regions.Resources{Limits: map[string]string{"memory": size}}
	}
	topology := &regions.Topology{Spec: regions.Spec{
		Storage: regions.Storage{Size: "1Ki"}, Parameters: map[string]string{"prefix": "{host}"},
		Regions: []regions.Region{{Name: "r", Clusters: []regions.Cluster{
			{Name: "a", Replicas: 1, Resources: memoryLimit("4Ki")},
			{Name: "b", Replicas: 1, Resources: memoryLimit("2Ki")},
			{Name: "c", Replicas: 1},
		}}},
	}}
	argv := WithDesired(profiles.Hook{Argv: []string{"compare", "{configuration}"}}, topology).Command("db-0.a.example.com", 1)
	assert.DeepEqual(t, argv, []string{
		"compare",
		`{"format_version":"1.0","parameters":{"prefix":"\u007bhost}"},"clientAuthentication":[],"replicas":3,"storageBytes":1024,` +
			`"memoryLimitBytes":2048}`,
	})
}

func TestIncompleteReportIsAnError(t *testing.T) {
	t.Parallel()
	const start = `{"changes":[],"problems":[],"loaded":true`
	for text, isValid := range map[string]bool{
		start + `,"restarts":[{"order":1},{"order":3}]}`: true,
		start + `,"restarts":[{"order":2},{"order":2}]}`: false,
		start + `,"restarts":[{}]}`:                      false,
		start + `}`:                                      false,
		"null":                                           false,
		"":                                               false,
	} {
		_, err := ParseReport(regions.ReplicaID{}, text)
		assert.Check(t, (err == nil) == isValid, "%s: %v", text, err)
	}
}

func TestDesiredWithRevision(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Spec: regions.Spec{ProfileRevision: 2, Archive: &regions.Archive{Secret: "s3", Processes: 8}}}
	assert.DeepEqual(t, WithDesired(profiles.Hook{Argv: []string{profiles.PlaceholderConfiguration}}, topology).Argv, []string{
		`{"format_version":"1.1","parameters":{},"clientAuthentication":[],"replicas":0,"storageBytes":0,"memoryLimitBytes":0,` +
			`"archive":{"repository":null,"secret":"s3","retentionDays":0,"processes":8},"profileRevision":2}`,
	})
}

func TestDesiredWithReplicationSettings(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Spec: regions.Spec{FailoverTimeout: "1m", SynchronousStandbys: 2}}
	assert.DeepEqual(t, WithDesired(profiles.Hook{Argv: []string{profiles.PlaceholderConfiguration}}, topology).Argv, []string{
		`{"format_version":"1.2","parameters":{},"clientAuthentication":[],"replicas":0,"storageBytes":0,"memoryLimitBytes":0,` +
			`"failoverTimeoutSeconds":60,"synchronousStandbys":2}`,
	})
}

// Earlier scripts would refuse an unchanged shared_buffers if they were sent revision 2.
func TestDesiredWithDefaults(t *testing.T) {
	t.Parallel()
	for written, seconds := range map[string]int{"": 20, "30s": 30} {
		desired := DesiredOf(&regions.Topology{Spec: regions.Spec{Profile: "postgres", FailoverTimeout: written}})
		assert.Check(t, desired.FailoverTimeoutSeconds == seconds && desired.ProfileRevision == 0, desired)
	}
}

func TestDesiredWithReadReplicas(t *testing.T) {
	t.Parallel()
	clusters := []regions.Cluster{{Name: "usw1", Replicas: 1, ReadReplicas: 1}, {Name: "ase1", ReadReplicas: 1}}
	topology := &regions.Topology{
		Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{Profile: "postgres", Regions: []regions.Region{{Clusters: clusters}}},
	}
	assert.DeepEqual(t, WithDesired(profiles.Hook{Argv: []string{profiles.PlaceholderConfiguration}}, topology).Argv, []string{
		`{"format_version":"1.3","parameters":{},"clientAuthentication":[],"replicas":1,"storageBytes":0,"memoryLimitBytes":0,` +
			`"failoverTimeoutSeconds":20,"readReplicas":["bank-read-0.ase1","bank-read-0.usw1"]}`,
	})
}

func TestDesiredFormatWithLogicalReplication(t *testing.T) {
	t.Parallel()
	hook := WithDesired(profiles.Hook{Argv: []string{profiles.PlaceholderConfiguration}},
		&regions.Topology{Spec: regions.Spec{LogicalReplication: "enabled"}})
	assert.Equal(t, hook.Argv[0], `{"format_version":"1.4","parameters":{},"clientAuthentication":[],"replicas":0,"storageBytes":0,`+
		`"memoryLimitBytes":0,"logicalReplication":true}`)
}

func TestAClusterWithoutMembersDoesNotSizeThem(t *testing.T) {
	t.Parallel()
	small := regions.Cluster{Name: "far", ReadReplicas: 1, Storage: regions.Storage{Size: "1Gi"}}
	topology := &regions.Topology{Spec: regions.Spec{Storage: regions.Storage{Size: "8Gi"}, Regions: []regions.Region{
		{Name: "a", Clusters: []regions.Cluster{small}}, {Name: "b", Clusters: []regions.Cluster{{Name: "near", Replicas: 1}}},
	}}}
	assert.Equal(t, DesiredOf(topology).StorageBytes, int64(8<<30))
}

func TestMemoryLimitDefaultsToTheRequest(t *testing.T) {
	topology := &regions.Topology{Spec: regions.Spec{
		Resources: regions.Resources{Requests: map[string]string{"memory": "2Ki"}},
		Regions:   []regions.Region{{Name: "r", Clusters: []regions.Cluster{{Name: "a", Replicas: 1}}}},
	}}
	assert.Equal(t, DesiredOf(topology).MemoryLimitBytes, int64(2048))
}
