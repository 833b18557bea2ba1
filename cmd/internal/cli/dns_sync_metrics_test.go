package cli

import (
	"errors"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/dns/sync"
)

// Every documented metric exists, and the values distinguish a zone that is in sync from one that is not.
func TestDNSSyncMetrics(t *testing.T) {
	t.Parallel()
	status := sync.Status{Leading: true, Zones: []sync.ZoneStatus{
		{Server: "ns1:53", Zone: "a.", LastRight: time.Unix(1_700_000_000, 0), Drift: 3},
		{Server: "ns1:53", Zone: "b.", Err: errors.New("down"), Obstacles: 2, Withheld: 5},
	}}
	answer := httptest.NewRecorder()
	syncMetricsHandler(func() sync.Status {
		return status
	}).ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), "GET", "/metrics", nil))
	body := answer.Body.String()
	for _, line := range []string{
		"quorate_dns_writer_leading 1",
		`quorate_dns_zone_right{server="ns1:53",zone="a."} 1`, `quorate_dns_zone_right{server="ns1:53",zone="b."} 0`,
		`quorate_dns_zone_obstacles{server="ns1:53",zone="b."} 2`, `quorate_dns_zone_withheld_deletes{server="ns1:53",zone="b."} 5`,
		`quorate_dns_zone_drift_total{server="ns1:53",zone="a."} 3`,
	} {
		if !strings.Contains(body, line+"\n") {
			t.Errorf("%s is missing in\n%s", line, body)
		}
	}
	page, err := os.ReadFile("../../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Writing into your DNS server\n")
	named := regexp.MustCompile("`(quorate_dns_[a-z_]+)`").FindAllStringSubmatch(section, -1)
	if len(named) == 0 {
		t.Error("the page names no metric")
	}
	for _, m := range named {
		if !strings.Contains(body, "\n# TYPE "+m[1]+" ") {
			t.Errorf("the page lists %s, which is not exported", m[1])
		}
	}
}
