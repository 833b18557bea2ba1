package admin

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

func TestSettingsPatchForOneOrAllClusters(t *testing.T) {
	before := DefaultSettings()
	after := SettingsPatch{Cluster: "use1", StartDelay: new(2 * time.Second)}.Apply(before)
	if after.DelaysForCluster("use1").Start != 2*time.Second || after.DelaysForCluster("use1").Termination != before.Default.Termination {
		t.Errorf("use1: %+v", after.DelaysForCluster("use1"))
	}
	if after.DelaysForCluster("euw1") != before.Default {
		t.Errorf("euw1 changed too: %+v", after.DelaysForCluster("euw1"))
	}
	if len(before.Clusters) != 0 {
		t.Error("the old settings were changed in place")
	}
	all := SettingsPatch{
		StartDelay: new(time.Duration(0)), UnderReplicatedFor: new(3 * time.Second), CrashBackOff: new(time.Millisecond),
	}.Apply(after)
	if all.DelaysForCluster("use1").Start != 0 || all.DelaysForCluster("euw1").Start != 0 ||
		all.Database.UnderReplicatedFor != 3*time.Second {
		t.Errorf("a change of all: %+v", all)
	}
	if all.DelaysForCluster("euw1").InitialCrashBackoff != time.Millisecond ||
		all.DelaysForCluster("euw1").MaxCrashBackoff != 10*time.Millisecond {
		t.Errorf("crash back-off: %+v", all.DelaysForCluster("euw1"))
	}
}

func TestBuildStateReportsDatabasesAndNodes(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	settings := DefaultSettings()
	simulation := &database.Simulation{Settings: settings.Database}
	for _, pod := range []string{"bank-0", "bank-1"} {
		simulation.StartNode(database.Replica{
			Cluster: "use1", Pod: pod, PodUID: pod, VolumeID: pod + "-disk", Address: pod + ":1", Seeds: []string{"a"},
		}, now, now, nil)
	}
	if d := BuildState("s", settings, simulation, now).Databases[0]; d.Initialised || d.HasQuorum || d.InitsAccepted != 0 ||
		len(d.Nodes) != 2 {
		t.Errorf("before init: %+v", d)
	}
	if err := simulation.InitCluster("bank-0", now, func() string { return "id" }); err != nil {
		t.Fatal(err)
	}
	_ = simulation.InitCluster("bank-1", now, nil)
	simulation.StopNode("bank-1", now)
	d := BuildState("s", settings, simulation, now).Databases[0]
	if !d.Initialised || d.InitsAccepted != 1 || len(d.Inits) != 2 || d.HasQuorum || !d.UnderReplicated {
		t.Errorf("after init, one of two down: %+v", d)
	}
	if n := d.Nodes[1]; n.Live || n.Ready || n.DownSince == nil || n.PVC != "bank-1-disk" || n.NodeID != 2 {
		t.Errorf("the node that is down: %+v", n)
	}
}

// fakeSimulator records the patches that it receives.
type fakeSimulator struct{ patches []SettingsPatch }

func (r *fakeSimulator) State() State { return State{Sandbox: "s", FormatVersion: "1.0"} }
func (r *fakeSimulator) PatchSettings(c SettingsPatch) (Settings, error) {
	r.patches = append(r.patches, c)
	return c.Apply(DefaultSettings()), nil
}

func TestClientServerRoundTrip(t *testing.T) {
	simulator := &fakeSimulator{}
	server := httptest.NewServer(NewHandler(simulator, "secret"))
	defer server.Close()
	client := Client{Port: server.Listener.Addr().(*net.TCPAddr).Port, Token: "secret"}
	ctx := context.Background()
	if state, err := client.State(ctx); err != nil || state.Sandbox != "s" {
		t.Errorf("state: %+v, %v", state, err)
	}
	patch := SettingsPatch{Cluster: "use1", StartDelay: new(2 * time.Second)}
	settings, err := client.PatchSettings(ctx, patch)
	if err != nil || settings.DelaysForCluster("use1").Start != 2*time.Second || !reflect.DeepEqual(simulator.patches,
		[]SettingsPatch{patch}) {
		t.Errorf("change: %+v, %v; the simulator saw %+v", settings, err, simulator.patches)
	}
	client.Token = "guess"
	_, err = client.State(ctx)
	if refused, ok := errors.AsType[StatusError](err); !ok || refused.Status != http.StatusUnauthorized {
		t.Errorf("wrong token: got %v", err)
	}
	server.Close()
	if _, err := client.State(ctx); err == nil || !strings.Contains(err.Error(), "sandbox up") {
		t.Errorf("simulator not running: %v", err)
	}
}
