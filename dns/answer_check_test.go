package dns_test

import (
	"testing"

	"quorate.dev/quorate/dns"
)

func TestAnswerMatches(t *testing.T) {
	for name, test := range map[string]struct {
		got, want []string
		matches   bool
	}{
		"the same":                  {[]string{"10.0.0.1", "fd00::1"}, []string{"10.0.0.1", "fd00::1"}, true},
		"in another order":          {[]string{"fd00::1", "10.0.0.1"}, []string{"10.0.0.1", "fd00::1"}, true},
		"one is missing":            {[]string{"10.0.0.1"}, []string{"10.0.0.1", "fd00::1"}, false},
		"extra address":             {[]string{"10.0.0.1", "10.0.0.2"}, []string{"10.0.0.1"}, false},
		"previous address":          {[]string{"10.0.0.1"}, []string{"10.0.0.2"}, false},
		"there is no name":          {nil, []string{"10.0.0.1"}, false},
		"no address, none expected": {nil, nil, true},
	} {
		if matches := dns.AnswerMatches(test.got, test.want); matches != test.matches {
			t.Errorf("%s: %v", name, matches)
		}
	}
}

func TestResolvesToPod(t *testing.T) {
	both := []string{"10.0.0.1", "fd00::1"}
	for name, test := range map[string]struct {
		answer, pod []string
		matches     bool
	}{
		"one family":                   {[]string{"10.0.0.1"}, []string{"10.0.0.1"}, true},
		"both families":                {[]string{"fd00::1", "10.0.0.1"}, both, true},
		"IPv4 of both":                 {[]string{"10.0.0.1"}, both, true},
		"IPv6 of both":                 {[]string{"fd00::1"}, both, true},
		"spelt otherwise":              {[]string{"fd00::1"}, []string{"fd00:0:0::0001"}, true},
		"IPv6 of the previous pod":     {[]string{"10.0.0.1", "fd00::9"}, both, false},
		"IPv4 of the previous pod":     {[]string{"10.0.0.9", "fd00::1"}, both, false},
		"previous and current address": {[]string{"10.0.0.1", "10.0.0.9"}, both, false},
		"there is no name":             {nil, both, false},
		"the pod has no address yet":   {[]string{"10.0.0.1"}, nil, false},
		"no address":                   {[]string{"bank-0"}, []string{"bank-0"}, false},
	} {
		if matches := dns.ResolvesToPod(test.answer, test.pod); matches != test.matches {
			t.Errorf("%s: %v", name, matches)
		}
	}
}
