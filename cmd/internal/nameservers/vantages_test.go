package nameservers

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// An unreachable in-cluster DNS server is reported once; a failure response is reported for each name.
func TestAskInsideTellsSilenceFromFailure(t *testing.T) {
	t.Parallel()
	srv := func(w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Authoritative = true
		rr, err := mdns.NewRR(q.Question[0].Name + " 5 SRV 0 100 26257 Join-0.e1.db.example.com.")
		if err != nil {
			t.Error(err)
		}
		reply.Answer = append(reply.Answer, rr)
		_ = w.WriteMsg(reply)
	}
	reach := &pods{
		t: t, errs: map[string]error{"silent": &kube.Unreachable{Cluster: "silent", Err: errors.New("refused")}},
		handlers: map[string]map[string]mdns.HandlerFunc{
			"none": {}, "silent": {},
			"failing": {"a": gives(nil, "e1")},
			"good":    {"a": srv, "b": srv},
		},
	}
	in := newInside(&regions.Topology{}, []string{"none", "silent", "failing", "good"}, reach, time.Now)
	name := "bank-0.e1." + insideZone + "."
	for _, tt := range []struct {
		cluster string
		dead    bool
	}{{"none", true}, {"silent", true}, {"failing", false}} {
		_, err := askInside(in, tt.cluster)(t.Context(), matrix.Question{Name: name, Kind: matrix.ForAddresses})
		if err == nil || errors.Is(err, matrix.ErrCannotAsk) != tt.dead || !strings.Contains(err.Error(), tt.cluster) {
			t.Errorf("%s: %v", tt.cluster, err)
		}
	}
	got, err := askInside(in, "good")(t.Context(), matrix.Question{Name: "_sql._tcp." + insideZone + ".", Kind: matrix.ForServices})
	if want := []string{"0 100 26257 join-0.e1.db.example.com."}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v %v", got, err)
	}
}
