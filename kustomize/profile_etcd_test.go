package kustomize_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

func etcdProfile(t testing.TB) profiles.Profile {
	t.Helper()
	p, err := kustomize.LoadProfile("etcd")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// The quota flag appears once, in bytes, and defaults to 2Gi.
func TestEtcdDataQuota(t *testing.T) {
	const flag = "--quota-backend-bytes="
	for value, want := range map[string]string{"": "2147483648", "2Gi": "2147483648", "1.5Gi": "1610612736", "5G": "5000000000"} {
		top := mustParseTopology(t, "members")
		top.Spec.DataQuota = value
		sts := mustFindObject(t, renderAndBuild(t, top, top.Spec.Regions[0].Clusters[0].Name), "StatefulSet", top.Metadata.Name)
		command := toStringSlice(firstItemAt(valueAt(sts, "spec", "template", "spec", "containers"), "command"))
		if got := slices.DeleteFunc(command, func(arg string) bool { return !strings.HasPrefix(arg, flag) }); !slices.Equal(got,
			[]string{flag + want}) {
			t.Errorf("dataQuota %q gives %q", value, got)
		}
	}
}

// Corruption checks are only enabled on request, so the default pod template is unchanged.
func TestEtcdDataChecks(t *testing.T) {
	const checks = "--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true"
	for _, value := range []string{"", regions.DataChecksDisabled, regions.DataChecksEnabled} {
		top := mustParseTopology(t, "members")
		top.Spec.DataChecks = value
		sts := mustFindObject(t, renderAndBuild(t, top, top.Spec.Regions[0].Clusters[0].Name), "StatefulSet", top.Metadata.Name)
		command := toStringSlice(firstItemAt(valueAt(sts, "spec", "template", "spec", "containers"), "command"))
		if slices.Contains(command, checks) != (value != regions.DataChecksDisabled) {
			t.Errorf("dataChecks %q gives %q", value, command)
		}
	}
}

func TestEtcdHooks(t *testing.T) {
	const host = "kv-1.no1.kv.db.example.com."
	p := etcdProfile(t)
	if p.Model != regions.ModelQuorumGroup || p.Hooks.Init != nil || p.Ports["peer"] != 2380 || p.SeedPort != p.Ports["client"] {
		t.Errorf("unexpected profile %+v", p)
	}
	commands := map[string][]string{
		"clusterID": p.Hooks.ClusterID.Command(host, p.SeedPort),
		"ask":       p.Hooks.LeadershipTransfer.Query.Command(host, p.SeedPort),
		"preAdd":    p.Members.PreAdd.Command(host, p.SeedPort),
	}
	wants := map[string]string{
		"clusterID": "endpoint status --write-out=json",
		"ask":       "endpoint status --write-out=json",
		"preAdd":    "member add kv-1.no1 --learner --peer-urls=http://kv-1.no1.kv.db.example.com:2380",
	}
	for name, argv := range commands {
		if got := strings.Join(argv, " "); got != "/usr/local/bin/etcdctl --endpoints=http://127.0.0.1:2379 "+wants[name] {
			t.Errorf("%s is %s", name, got)
		}
	}
	for answer, done := range map[string]bool{
		"Error: etcdserver: can only promote a learner member\n":                                        true,
		`{"level":"warn","error":"desc = etcdserver: can only promote a learner member"}`:               true,
		"Error: etcdserver: can only promote a learner member which is in sync with leader\n":           false,
		`{"error":"desc = etcdserver: can only promote a learner member which is in sync with leader"}`: false,
	} {
		if p.Members.PostAdd.IsAlreadyDone(answer) != done {
			t.Errorf("%q counts as promoted: %t", answer, !done)
		}
	}
	// A float would round the ID to ...506624.
	move, err := p.Hooks.LeadershipTransfer.Transfer.CommandFor(host, p.SeedPort, "11539305337000706507")
	if err != nil || move[len(move)-2] != "move-leader" || move[len(move)-1] != "a023d910eeb241cb" {
		t.Errorf("the move is %q, %v", move, err)
	}
	for _, member := range []string{"", "a023d910eeb241cb", "-1", "18446744073709551616"} {
		if argv, err := p.Hooks.LeadershipTransfer.Transfer.CommandFor(host, p.SeedPort, member); err == nil {
			t.Errorf("member %q gave %q", member, argv)
		}
	}
	id, err := p.Hooks.ClusterID.Extract(`[{"Endpoint":"http://127.0.0.1:2379","Status":{"header":{"cluster_id":8570459336700167655,"member_id":3542974012341521924}}}]`)
	if err != nil || id != "8570459336700167655" {
		t.Errorf("got %q, %v", id, err)
	}
	for _, output := range []string{"", "Error: context deadline exceeded", `[{"Status":{"header":{"cluster_id":0}}}]`} {
		if id, err := p.Hooks.ClusterID.Extract(output); err == nil {
			t.Errorf("%q gave %q", output, id)
		}
	}
}

func TestDeclaresMembersMatchesProfile(t *testing.T) {
	for _, name := range profiles.Names() {
		p, err := kustomize.LoadProfile(name)
		if err != nil {
			t.Fatal(err)
		}
		top := &regions.Topology{Spec: regions.Spec{Profile: name, Membership: regions.MembershipStatic}}
		if top.HasStaticMembership() != (p.Members.InitialListFlag != "") {
			t.Errorf("profile %s lists its members in %q, a topology says %v", name, p.Members.InitialListFlag, top.HasStaticMembership())
		}
	}
}

// Each entry must have exactly the name and URL that the member advertises.
func TestStaticMemberListIsIdenticalInAllClusters(t *testing.T) {
	top := mustParseTopology(t, "members")
	var listed []string
	var advertised []string
	for _, region := range top.Spec.Regions {
		c := region.Clusters[0]
		template := valueAt(mustFindObject(t, renderAndBuild(t, top, c.Name), "StatefulSet", "kv"), "spec", "template").(map[string]any)
		members, found := etcdProfile(t).Members.InitialMembers(template)
		if !found || listed != nil && !slices.Equal(listed, members) {
			t.Errorf("%s is given %q, %v", c.Name, members, found)
		}
		listed = members
		args := toStringSlice(firstItemAt(valueAt(template, "spec", "containers"), "args"))
		for ordinal := range c.Replicas {
			pod := map[string]string{}
			for _, arg := range args {
				flag, value, _ := strings.Cut(arg, "=")
				pod[flag] = strings.ReplaceAll(value, "$(POD_NAME)", "kv-"+string(rune('0'+ordinal)))
			}
			advertised = append(advertised, pod["--name"]+"="+pod["--initial-advertise-peer-urls"])
		}
	}
	slices.Sort(advertised)
	if len(listed) != 5 || !slices.Equal(listed, advertised) {
		t.Errorf("listed are %q, advertised %q", listed, advertised)
	}
}

// The replica count does change the list, and the planner refuses such a change.
func TestStaticMemberListIgnoresRegionOrder(t *testing.T) {
	before, moved, scaledUp := mustParseTopology(t, "members"), mustParseTopology(t, "members"), mustParseTopology(t, "members")
	slices.Reverse(moved.Spec.Regions)
	scaledUp.Spec.Regions[2].Clusters[0].Replicas = 2
	template := func(top *regions.Topology) any {
		return valueAt(mustFindObject(t, renderAndBuild(t, top, "no1"), "StatefulSet", "kv"), "spec", "template")
	}
	if !reflect.DeepEqual(template(before), template(moved)) {
		t.Error("another order of the regions changes the pods")
	}
	if reflect.DeepEqual(template(before), template(scaledUp)) {
		t.Error("another member does not change the pods")
	}
}

// A member's probes must not depend on other members or on a shell, which the image lacks.
func TestEtcdPodSpec(t *testing.T) {
	sts := mustFindObject(t, renderAndBuild(t, mustParseTopology(t, "members"), "ea1"), "StatefulSet", "kv")
	pod := valueAt(sts, "spec", "template", "spec")
	container := firstItemAt(valueAt(pod, "containers"))
	assertEqual(t, "readiness", valueAt(container, "readinessProbe", "httpGet", "path"), "/readyz?exclude=linearizable_read")
	assertEqual(t, "liveness", valueAt(container, "livenessProbe", "httpGet", "path"), "/livez")
	assertEqual(t, "startup", valueAt(container, "startupProbe", "httpGet", "path"), "/livez")
	for _, probe := range []string{"readinessProbe", "livenessProbe", "startupProbe"} {
		assertEqual(t, probe+" asks port", valueAt(container, probe, "httpGet", "port"), "metrics")
	}
	assertEqual(t, "preStop", valueAt(container, "lifecycle", "preStop"), map[string]any{"sleep": map[string]any{"seconds": int64(5)}})
	assertEqual(t, "program", toStringSlice(valueAt(container, "command"))[0], "/usr/local/bin/etcd")
	assertEqual(t, "root", valueAt(container, "securityContext", "readOnlyRootFilesystem"), true)
	assertEqual(t, "pod management", valueAt(sts, "spec", "podManagementPolicy"), "Parallel")
	assertEqual(t, "name servers", valueAt(pod, "dnsConfig", "nameservers"), []any{"10.96.0.53"})
	mount, _ := firstItemAt(valueAt(container, "volumeMounts"), "mountPath").(string)
	if !slices.Contains(toStringSlice(valueAt(container, "command")), "--data-dir="+mount+"/data") {
		t.Errorf("the data is not in a directory of its own below %s", mount)
	}
}

func TestEtcdConnectivityCheckAcceptsRejectedConnection(t *testing.T) {
	p, err := kustomize.LoadProfile("etcd")
	if err != nil {
		t.Fatal(err)
	}
	for output, connected := range map[string]bool{
		"latest balancer error: write tcp 10.1.0.5:37054->10.2.0.7:2379: write: broken pipe":   true,
		"Error while dialing: dial tcp 10.2.0.7:2379: connect: connection refused":             false,
		"Error while dialing: lookup db: read udp 10.1.0.5:40000->10.96.0.53:53: i/o timeout":  false,
		"Error while dialing: lookup db: read tcp 10.1.0.5:40000->10.96.0.53:53: i/o timeout":  false,
		"latest balancer error: write tcp [fd00::5]:37054->[fd00::7]:2379: write: broken pipe": true,
	} {
		if p.Hooks.Connectivity.IsAlreadyDone(output) != connected {
			t.Errorf("%q: want connected = %t", output, connected)
		}
	}
}
