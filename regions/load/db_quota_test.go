package load

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestDataQuotaValidation(t *testing.T) {
	const text = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: kv}
spec:
  profile: etcd
  image: example.com/etcd:v3.6.16
  storage: {size: 100Gi, className: fast}
  QUOTA
  dns: {zone: kv.example.com}
  regions:
    - {name: r1, clusters: [{name: a, replicas: 1}]}
    - {name: r2, clusters: [{name: b, replicas: 1, storage: {size: SIZE}}]}
    - {name: r3, clusters: [{name: c, replicas: 1}]}
`
	for _, tt := range []struct{ quota, size, codes string }{
		{"", "1Gi", ""}, // without an explicit quota, the volume may be smaller than the default
		{"dataQuota: 8Gi", "16896Mi", ""},
		{`dataQuota: "2147483648"`, "10Gi", ""},
		{"dataQuota: 8Gi", "16895Mi", codeQuotaFillsVolume},
		{"dataQuota: 2Gi", "2Gi", codeQuotaFillsVolume},
		{"dataQuota: 2Gi", "2G", codeQuotaOverVolume},
		{"dataQuota: 9Gi", "100Gi", codeLargeQuota},
		{"dataQuota: 4GB", "10Gi", codeInvalidQuantity},
		{`dataQuota: "4"`, "10Gi", codeInvalidQuantity},
		{"dataQuota: 512m", "10Gi", codeInvalidQuantity},
		{`dataQuota: "0"`, "10Gi", codeInvalidQuantity},
		{"dataQuota: -1Gi", "10Gi", codeInvalidQuantity},
		{`dataQuota: "1e30"`, "10Gi", codeInvalidQuantity},
		{`dataQuota: ""`, "10Gi", codeInvalidQuantity},
	} {
		_, problems := Parse([]byte(strings.NewReplacer("QUOTA", tt.quota, "SIZE", tt.size).Replace(text)), "topology.yaml")
		var codes []string
		for _, p := range problems {
			if p.Path == regions.DataQuotaPath || p.Severity == regions.SeverityError {
				codes = append(codes, p.Code)
			}
		}
		assert.Equal(t, strings.Join(codes, " "), tt.codes, "%s on %s", tt.quota, tt.size)
	}
}

func TestInitialDataQuotaFitsVolume(t *testing.T) {
	for size, want := range map[string]string{"100Gi": "", "1Gi": "256Mi", "1G": "220Mi", "512Mi": ""} {
		assert.Equal(t, regions.InitialDataQuota("etcd", size), want)
	}
	assert.Equal(t, regions.InitialDataQuota("cockroachdb", "100Gi"), "")
}
