package load

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestDurationAndQuantityHintsAreValid(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"1d": 24 * time.Hour, "2 weeks": 336 * time.Hour, "90 min": 90 * time.Minute, "3 Hours": 3 * time.Hour, "45 secs": 45 * time.Second,
		"1.5d": 36 * time.Hour, "1d12h": 36 * time.Hour, "1h 30m": 90 * time.Minute, "1 ms": time.Millisecond, "2 hrs": 2 * time.Hour,
	} {
		written, _, _ := strings.Cut(strings.TrimPrefix(DurationHint(value), "use "), ":")
		got, err := time.ParseDuration(written)
		assert.NilError(t, err, value)
		assert.Equal(t, got, want, value)
	}
	for _, value := range []string{"", "0", "soon", "99999999999999999999d", "9999999999d", "1y", "-1d"} {
		assert.Equal(t, DurationHint(value), "use a number and a unit, such as 30s or 15m", value)
	}
	for _, test := range []struct{ name, value, want string }{
		{"storage", "100GB", "100G"},
		{"storage", "0.5tb", "0.5T"},
		{"memory", "16 gib", "16Gi"},
		{"memory", "512mb", "512M"},
		{"cpu", "4 cores", "4"},
		{"cpu", "2CPU", "2"},
		{"cpu", "500mi", "500m"},
	} {
		_, err := resource.ParseQuantity(test.want)
		assert.NilError(t, err, test.value)
		problem, _ := ExplainWrongUnit(test.name, test.want)
		assert.Equal(t, problem, "")
		assert.Equal(t, QuantityHint(test.name, test.value), "use "+test.want, test.value)
	}
}
