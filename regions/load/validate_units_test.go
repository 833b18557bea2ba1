package load

import "testing"

func TestImplausibleUnitsAreReported(t *testing.T) {
	tests := []struct {
		name, value string
		wrong       bool
	}{
		{"memory", "512m", true},
		{"memory", "512", true},
		{"memory", "512k", true},
		{"memory", "512Mi", false},
		{"memory", "0.1Gi", false}, // fractional bytes, but the intent is clear
		{"memory", "536870912", false},
		{"storage", "100m", true},
		{"storage", "100", true},
		{"storage", "100Gi", false},
		{"cpu", "500m", false},
		{"cpu", "1920", false}, // the largest cloud machine
		{"cpu", "4000", true},
		{"example.com/gpu", "1", false},
		{"memory", "much", false}, // reported elsewhere
	}
	for _, test := range tests {
		problem, hint := ExplainWrongUnit(test.name, test.value)
		if (problem != "") != test.wrong || (hint != "") != test.wrong {
			t.Errorf("%s %s: %q, %q", test.name, test.value, problem, hint)
		}
	}
}
