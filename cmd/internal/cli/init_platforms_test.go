package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// platformAPIServer is an emptyAPIServer with other responses for some paths.
type platformAPIServer struct {
	emptyAPIServer
	responses map[string]jsonObject
}

func (p platformAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if body, found := p.responses[r.URL.Path]; found {
		writeJSON(w, http.StatusOK, body)
		return
	}
	p.emptyAPIServer.ServeHTTP(w, r)
}

func (p platformAPIServer) setList(path, version, kind string, items ...jsonObject) {
	p.responses[path] = jsonObject{"apiVersion": version, "kind": kind, "metadata": jsonObject{"resourceVersion": "1"}, "items": items}
}

func (p platformAPIServer) setNodes(nodes ...jsonObject) {
	p.setList("/api/v1/nodes", "v1", "NodeList", nodes...)
}

func (p platformAPIServer) setAPIGroups(names ...string) {
	groups := lists.Map(names, func(name string) jsonObject { return jsonObject{"name": name} })
	p.responses["/apis"] = jsonObject{"apiVersion": "v1", "kind": "APIGroupList", "groups": groups}
}

func (p platformAPIServer) setStorage(driver string, classes ...jsonObject) {
	const prefix, version = "/apis/storage.k8s.io/v1/", "storage.k8s.io/v1"
	p.setList(prefix+"storageclasses", version, "StorageClassList", classes...)
	p.setList(prefix+"csidrivers", version, "CSIDriverList", jsonObject{"metadata": jsonObject{"name": driver}})
	p.setList(prefix+"csinodes", version, "CSINodeList")
}

func classObject(name, provisioner, diskType string, isDefault bool) jsonObject {
	annotations := jsonObject{"storageclass.kubernetes.io/is-default-class": fmt.Sprint(isDefault)}
	return jsonObject{
		"metadata": jsonObject{"name": name, "annotations": annotations}, "provisioner": provisioner,
		"parameters": jsonObject{"type": diskType},
	}
}

func nodeObject(name, cpu, memory string, labels, spec jsonObject) jsonObject {
	return jsonObject{
		"metadata": jsonObject{"name": name, "labels": labels}, "spec": spec,
		"status": jsonObject{"allocatable": jsonObject{"cpu": cpu, "memory": memory}},
	}
}

func zoneLabels(region, zone string) jsonObject {
	return jsonObject{"topology.kubernetes.io/region": region, "topology.kubernetes.io/zone": region + zone}
}

// startPlatform starts three clusters with Kubernetes 1.34, and returns their kubeconfig. configure returns a cluster's context.
func startPlatform(t *testing.T, configure func(i int, p platformAPIServer) string) string {
	t.Helper()
	servers := map[string]string{}
	for i, region := range []string{"eu-west-1", "us-east-1", "us-west-2"} {
		p := platformAPIServer{emptyAPIServer{fmt.Sprint(i), region, "v1.34.3"}, map[string]jsonObject{}}
		p.setNodes(p.nodeObjects()...)
		p.setList("/api/v1/services", "v1", "ServiceList")
		p.setList("/apis/networking.k8s.io/v1/servicecidrs", "networking.k8s.io/v1", "ServiceCIDRList",
			jsonObject{"spec": jsonObject{"cidrs": []string{"10.96.0.0/16"}}})
		p.responses["/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes"] = jsonObject{
			"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "ports": []jsonObject{{"port": 6443}},
			"endpoints": []jsonObject{{"addresses": []string{fmt.Sprint("192.0.2.", i+1)}}},
		}
		context := configure(i, p)
		servers[fmt.Sprintf("%q", context)] = startAPIServer(t, p)
	}
	return writeKubeconfig(t, servers)
}

// initResult is the JSON output of init, and the topology that it wrote.
type initResult struct {
	Profile      string
	Problems     regions.Problems
	Ahead        []string
	MissingFlags []string `json:"missing_flags"`

	stderr   string
	topology *regions.Topology
}

func (r initResult) errorCodes() []string {
	return lists.SortedUnique(lists.Map(r.Problems.Errors(), func(p regions.Problem) string { return p.Code }))
}

func (r initResult) tasks() string { return strings.Join(r.Ahead, "\n") }

// runInit runs init without a terminal, for PostgreSQL with in-cluster DNS servers unless the flags differ.
func runInit(t *testing.T, kubeconfig string, want int, flags ...string) initResult {
	t.Helper()
	if !slices.Contains(flags, "--image") {
		flags = append(flags, "--profile", "postgres", "--image", "example.com/postgres-patroni:17.1")
	}
	cmd := exec.Command("quorate", append(strings.Fields("init --name bank --dns-zone bank.internal --registry example.com --output json"),
		flags...)...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = t.TempDir(), &stderr
	cmd.Env = append(os.Environ(), "HOME="+cmd.Dir, "KUBECONFIG="+kubeconfig)
	stdout, _ := cmd.Output()
	assert.Equal(t, cmd.ProcessState.ExitCode(), want, "%s%s", stdout, &stderr)
	result := initResult{stderr: stderr.String() + string(stdout)}
	if text, err := os.ReadFile(filepath.Join(cmd.Dir, "topology.yaml")); err == nil {
		assert.NilError(t, json.Unmarshal(stdout, &result))
		result.topology, _ = load.Parse(text, "topology.yaml")
	}
	return result
}

func startKind(t *testing.T, podCIDR func(i int) string) string {
	t.Helper()
	return startPlatform(t, func(i int, p platformAPIServer) string {
		name := fmt.Sprint("c", i)
		p.setNodes(nodeObject(name, "4", "16Gi", nil, jsonObject{
			"providerID": "kind://docker/" + name + "/" + name + "-control-plane", "podCIDR": podCIDR(i),
		}))
		p.setStorage("unused", classObject("standard", "rancher.io/local-path", "", true))
		return "renamed-" + name
	})
}

func TestInitOnKind(t *testing.T) {
	t.Parallel()
	kubeconfig := startKind(t, func(i int) string { return fmt.Sprintf("10.%d.0.0/24", 201+i) })
	for _, profile := range []string{"postgres", "etcd", "cockroachdb"} {
		topology := runInit(t, kubeconfig, ExitOK, "--profile", profile, "--image", "example.com/db:v1.0.0").topology
		assert.DeepEqual(t, topology.Spec.Resources.Requests, map[string]string{"cpu": "500m", "memory": "2Gi"})
		assert.Equal(t, len(topology.Spec.Regions), 3)
		for i, region := range topology.Spec.Regions {
			assert.Equal(t, region.Name, fmt.Sprint("c", i))
			assert.Equal(t, region.Clusters[0].Replicas, 1)
			assert.Equal(t, region.Clusters[0].APIServer, fmt.Sprintf("https://192.0.2.%d:6443", i+1))
		}
	}

	result := runInit(t, startKind(t, func(int) string { return "10.244.0.0/24" }), ExitInvalid)
	assert.DeepEqual(t, result.errorCodes(), []string{"overlapping-pod-cidrs"})
	assert.Check(t, is.Contains(result.tasks(), "networking.podSubnet"))
}

func TestInitOnOpenShift(t *testing.T) {
	t.Parallel()
	start := func(isOpenShift func(i int) bool) string {
		return startPlatform(t, func(i int, p platformAPIServer) string {
			if isOpenShift(i) {
				p.setAPIGroups("security.openshift.io")
			}
			p.responses["/apis/config.openshift.io/v1/networks/cluster"] = jsonObject{
				"status": jsonObject{"clusterNetwork": []jsonObject{{"cidr": fmt.Sprintf("10.%d.0.0/14", 128+4*i)}}},
			}
			return fmt.Sprint("c", i)
		})
	}
	kubeconfig := start(func(int) bool { return true })
	for _, profile := range []string{"postgres", "etcd", "generic"} {
		topology := runInit(t, kubeconfig, ExitOK, "--profile", profile, "--image", "example.com/db:v1.0.0").topology
		assert.Equal(t, topology.Spec.PodSecurity, regions.PodSecurityOpenShift)
		assert.DeepEqual(t, topology.Spec.Regions[1].Clusters[0].PodCIDRs, []string{"10.132.0.0/14"})
	}

	mixed := runInit(t, start(func(i int) bool { return i > 0 }), ExitOK, "--pod-cidr", "c0=10.1.0.0/16")
	assert.Equal(t, mixed.topology.Spec.PodSecurity, "")
	assert.Check(t, is.Contains(mixed.tasks(), "nonroot-v2 -n bank -z bank -z quorate-dns-bank-pod -z quorate-drain-bank -z default"))
}

// fillPlaceholders gives each of the three clusters its own values.
func fillPlaceholders(flags []string) []string {
	var contexts []string
	return lists.Map(flags, func(arg string) string {
		context, _, found := strings.Cut(arg, "=")
		if found && !slices.Contains(contexts, context) {
			contexts = append(contexts, context)
		}
		n := slices.Index(contexts, context) + 1
		return strings.NewReplacer("=REGION", fmt.Sprint("=r", n), "=ZONE,ZONE", fmt.Sprintf("=a%d,b%d", n, n),
			"=CIDR", fmt.Sprintf("=10.%d.0.0/16", n), "=URL", fmt.Sprintf("=https://api%d.example.com", n)).Replace(arg)
	})
}

func TestInitOnAutoModeWithoutNodes(t *testing.T) {
	t.Parallel()
	const driver = "ebs.csi.eks.amazonaws.com"
	start := func(classes ...jsonObject) string {
		return startPlatform(t, func(_ int, p platformAPIServer) string {
			p.setNodes()
			p.setAPIGroups("karpenter.sh", "eks.amazonaws.com")
			p.setStorage(driver, append(classes, classObject("gp2", "kubernetes.io/aws-ebs", "gp2", true))...)
			return "arn:aws:eks:" + p.region + ":123456789012:cluster/db"
		})
	}
	first := runInit(t, start(), ExitInvalid)
	assert.DeepEqual(t, first.errorCodes(), []string{"missing-pod-cidrs", "missing-storage-class"})
	assert.Check(t, is.Contains(first.tasks(), "provisioner "+driver))

	topology := runInit(t, start(classObject("auto", driver, "gp3", false)), ExitOK, fillPlaceholders(first.MissingFlags)...).topology
	assert.Equal(t, topology.Spec.Storage.ClassName, "auto")
	assert.Equal(t, topology.Spec.Locality.Zone, "statefulSetPerZone")
	assert.Equal(t, topology.Spec.Regions[0].Name, "eu-west-1")
	assert.DeepEqual(t, topology.Spec.Regions[0].Clusters[0].Zones, []string{"a1", "b1"})
	assert.DeepEqual(t, topology.Spec.Resources.Requests, map[string]string{"cpu": "2", "memory": "8Gi"})
}

func TestInitNamesAllMissingFlagsAtOnce(t *testing.T) {
	t.Parallel()
	kubeconfig := startPlatform(t, func(i int, p platformAPIServer) string {
		p.setNodes()
		delete(p.responses, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes")
		return fmt.Sprint("c", i)
	})
	var flags []string
	for i := range 3 {
		flags = append(flags, strings.Fields(fmt.Sprintf("--region c%[1]d=REGION --zones c%[1]d=ZONE,ZONE --pod-cidr c%[1]d=CIDR "+
			"--api-server c%[1]d=URL", i))...)
	}
	first := runInit(t, kubeconfig, ExitInvalid)
	assert.Assert(t, first.topology == nil)
	assert.Check(t, is.Contains(first.stderr, strings.Join(flags, " ")))

	second := runInit(t, kubeconfig, ExitOK, fillPlaceholders(flags)...)
	assert.Check(t, is.Len(second.MissingFlags, 0))
	assert.Equal(t, second.topology.Spec.Regions[2].Clusters[0].APIServer, "https://api3.example.com")

	for _, invalid := range []string{
		"--zones c9=a", "--zones a,b", "--zones c0=", "--pod-cidr c0=10.1.0.0", "--api-server c0=http://a.example.com",
		"--api-server c0=https://user:secret@a.example.com",
	} {
		result := runInit(t, kubeconfig, ExitInvalid, append(strings.Fields("--region c0=a,c1=b,c2=c"), strings.Fields(invalid)...)...)
		assert.Check(t, result.topology == nil && !strings.Contains(result.stderr, "secret"), invalid)
	}
}

var podCIDRFlags = strings.Fields("--pod-cidr c0=10.1.0.0/16 --pod-cidr c1=10.2.0.0/16 --pod-cidr c2=10.3.0.0/16")

func TestInitSizesFromTheNodesThatReplicasNeed(t *testing.T) {
	t.Parallel()
	tainted := jsonObject{"taints": []jsonObject{{"key": "CriticalAddonsOnly", "effect": "NoSchedule"}}}
	for name, test := range map[string]struct {
		group       string
		otherNode   jsonObject // the spec of a large node, if there is one
		cpu, memory string
	}{
		"only a tiny node":          {"", nil, "500m", "1Gi"},
		"a tiny node on Autopilot":  {"auto.gke.io", nil, "2", "8Gi"},
		"a tiny node and Karpenter": {"karpenter.sh", nil, "2", "8Gi"},
		"a tiny and a large node":   {"", jsonObject{}, "4", "16Gi"},
		"a tainted large node":      {"", tainted, "500m", "1Gi"},
	} {
		kubeconfig := startPlatform(t, func(i int, p platformAPIServer) string {
			nodes := []jsonObject{nodeObject("tiny", "940m", "2800Mi", zoneLabels(p.region, "a"), nil)}
			if test.otherNode != nil {
				nodes = append(nodes, nodeObject("large", "16", "64Gi", zoneLabels(p.region, "a"), test.otherNode))
			}
			p.setNodes(nodes...)
			p.setAPIGroups(test.group)
			return fmt.Sprint("c", i)
		})
		got := runInit(t, kubeconfig, ExitOK, podCIDRFlags...).topology.Spec.Resources.Requests
		assert.Check(t, is.DeepEqual(got, map[string]string{"cpu": test.cpu, "memory": test.memory}), name)
	}
}

func TestInitOnHyperdisk(t *testing.T) {
	t.Parallel()
	const driver = "pd.csi.storage.gke.io"
	kubeconfig := startPlatform(t, func(i int, p platformAPIServer) string {
		labels := zoneLabels(p.region, "a")
		labels["disk-type.gke.io/hyperdisk-balanced"], labels["disk-type.gke.io/hyperdisk-extreme"] = "true", "true"
		p.setNodes(nodeObject("n4", "8", "32Gi", labels, nil))
		p.setStorage(driver, classObject("standard-rwo", driver, "pd-balanced", true),
			classObject("extreme", driver, "hyperdisk-extreme", false), classObject("hyperdisk", driver, "hyperdisk-balanced", false))
		return fmt.Sprint("c", i)
	})
	for flags, want := range map[string][3]string{
		"":                                      {"hyperdisk", "100Gi", "4Gi"},
		"--storage 1Gi":                         {"hyperdisk", "4Gi", "4Gi"},
		"--storage 1Gi --storage-class extreme": {"extreme", "64Gi", "64Gi"},
	} {
		spec := runInit(t, kubeconfig, ExitOK, append(strings.Fields(flags), podCIDRFlags...)...).topology.Spec
		assert.Check(t, is.Equal([3]string{spec.Storage.ClassName, spec.Storage.Size, spec.Sidecars["etcd"].Storage.Size}, want), flags)
	}
}

func TestInitRemindsOfEveryImageToCopy(t *testing.T) {
	t.Parallel()
	result := runInit(t, startEmptyClusters(t, "v1.37.2"), ExitOK, "--registry=")
	assert.Check(t, is.Contains(result.tasks(), result.topology.Spec.Sidecars["etcd"].Image))
	assert.Check(t, is.Contains(result.tasks(), result.topology.Spec.Endpoints.Image))
}

func TestInitRequiresProfileAndIssuerKind(t *testing.T) {
	t.Parallel()
	kubeconfig := startEmptyClusters(t, "v1.37.2")
	for _, flags := range []string{
		"--image example.com/db:1", "--image cockroachdb/cockroach:v25.4.1", "--image example.com/etcd:v3.6.16",
		"--issuer ca", "--issuer ca --issuer-kind issuer", "--issuer-kind Issuer",
	} {
		assert.Check(t, runInit(t, kubeconfig, ExitInvalid, strings.Fields("--registry= "+flags)...).topology == nil, flags)
	}
	for _, kind := range []string{"Issuer", "ClusterIssuer"} {
		tls := runInit(t, kubeconfig, ExitOK, "--registry=", "--issuer", "ca", "--issuer-kind", kind).topology.Spec.TLS
		assert.Equal(t, tls.Issuer.Kind, kind)
		assert.Equal(t, tls.HandOn, regions.CertDistributionEnabled)
	}

	explicit := runInit(t, kubeconfig, ExitOK, "--registry=", "--profile", "cockroachdb", "--image", "postgres:17")
	assert.Check(t, slices.ContainsFunc(explicit.Problems, func(p regions.Problem) bool { return p.Code == "image-of-other-database" }))
}

func TestInitPromptsForProfile(t *testing.T) {
	t.Parallel()
	const flags = "init --name db --dns-zone db.internal --registry= "
	for _, test := range []struct{ flags, typed, want string }{
		{"", "\npostgress\npostgres\nexample.com/db:17\n", "postgres"}, // there is no default
		{"--image example.com/etcd:v3.6.16", "\n", "etcd"},
		{"--image example.com/etcd:v3.6.16", "cockroachdb\n", "cockroachdb"},
		{"--image example.com/db:1", "\netcd\n", "etcd"},
	} {
		term := newTerminalFixture(t, "v1.37.2")
		term.assertContains(term.runWithInput(ExitOK, test.typed, strings.Fields(flags+test.flags)...), " "+test.want+"\n")
		term.assertContains(term.readFile("topology.yaml"), "profile: "+test.want+"\n")
	}
}
