package main

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// benchmarkValidate measures the CPU time of `quorate validate` for PostgreSQL with all features, and its growth with the clusters.
func benchmarkValidate(ctx context.Context, b *benchRun) ([]resultRow, error) {
	var rows []resultRow
	cpuTimes := map[int]time.Duration{}
	for _, c := range []struct{ clusters, rounds int }{{3, 9}, {6, 5}, {30, 3}, {60, 3}, {200, 1}} {
		file, err := b.writeTempFile("postgres.yaml", postgresWithAllFeatures(c.clusters))
		if err != nil {
			return nil, err
		}
		var memory int64
		resetPeakMemory()
		all, err := measureRepeatedly(c.rounds, func() (time.Duration, error) {
			f, err := b.runCommand(ctx, b.quorate, "validate", file)
			memory = max(memory, f.peakMemory)
			return f.cpuTime, err
		})
		if err != nil {
			return nil, err
		}
		cpuTimes[c.clusters] = medianDuration(all)
		row := resultRow{
			name:   fmt.Sprintf("validate PostgreSQL in %d clusters, CPU time", c.clusters),
			result: fmt.Sprintf("%.2f s, %s", cpuTimes[c.clusters].Seconds(), formatMegabytes(memory)),
		}
		if tenth, isMeasured := cpuTimes[c.clusters/10]; isMeasured {
			row.baseline = fmt.Sprintf("%d clusters", c.clusters/10)
			row.ratio, row.target = formatRatio(cpuTimes[c.clusters], tenth), "≤ 15"
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// postgresWithAllFeatures has a member in three clusters, and a read replica, DNS servers, proxies and the eviction webhook in all.
func postgresWithAllFeatures(clusters int) string {
	var b strings.Builder
	b.WriteString(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: postgres
  profileRevision: 2
  image: registry.example.com/postgres-patroni:17.12
  sidecars: {etcd: {image: "registry.example.com/etcd:v3.6.16"}}
  endpoints: {image: "registry.example.com/haproxy:3.2"}
  evictionWebhook: {image: "registry.example.com/quorate:v1.0.0"}
  logicalReplication: enabled
  scaleInProtection: enabled
  storage: {size: 100Gi, className: standard}
  resources: {requests: {cpu: "2", memory: 4Gi}, limits: {memory: 4Gi}}
  survive: {failure: region, whileUpdating: none}
  locality: {zone: none}
  archive:
    secret: db-archive
    retentionDays: 14
    repository: {type: s3, path: /db, s3-bucket: backups, s3-region: us-east-2, s3-endpoint: s3.example.com}
  dns:
    zone: db.example.com
    publish: [serve: {inCluster: {image: "registry.example.com/quorate:v1.0.0", forwarder: "registry.example.com/coredns:v1.15.0"}}]
  regions:
`)
	for i := range clusters {
		members := ""
		if i < 3 {
			members = "replicas: 1, "
		}
		fmt.Fprintf(&b, "    - {name: r%d, clusters: [{name: c%d, %sreadReplicas: 1, dnsServers: [10.250.0.53], "+
			"podCIDRs: [10.%d.0.0/16]}]}\n", i, i, members, i)
	}
	return b.String()
}
