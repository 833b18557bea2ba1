package kustomize_test

import (
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// The database process must be able to read the keys, and only the probe endpoint may be plaintext.
func TestPodsMountBuiltinCertificates(t *testing.T) {
	for _, name := range []string{"three", "members", "perzone"} {
		for security, mode := range map[string]any{
			"": int64(0o400), regions.PodSecurityRestricted: int64(0o440), regions.PodSecurityOpenShift: int64(0o440),
		} {
			top := mustParseTopology(t, name)
			top.Spec.TLS.Mode, top.Spec.PodSecurity = regions.TLSBuiltin, security
			c := top.Spec.Regions[0].Clusters[0]
			sts := mustFindObject(t, renderAndBuild(t, top, c.Name), "StatefulSet", top.Pools(c)[0].Name)
			volume := valueAt(sts, "spec", "template", "spec", "volumes").([]any)[0]
			assertEqual(t, name+security+": the Secret", valueAt(volume, "secret", "secretName"),
				"quorate-"+top.Metadata.Name+"-certificates")
			assertEqual(t, name+security+": mode of the keys", valueAt(volume, "secret", "defaultMode"), mode)
			container := valueAt(sts, "spec", "template", "spec", "containers").([]any)[0]
			for _, argument := range append(valueAt(container, "command").([]any), valueAt(container, "args").([]any)...) {
				if text := argument.(string); text == "--insecure" || strings.Contains(text, "http://") &&
					!strings.HasPrefix(text, "--listen-metrics-urls=") {
					t.Errorf("%s%s: a replica is started with %s", name, security, text)
				}
			}
			if mounts := fmt.Sprint(valueAt(container, "volumeMounts")); !strings.Contains(mounts, "certificates") {
				t.Errorf("%s%s: the certificates are not mounted: %s", name, security, mounts)
			}
		}
	}
}

func TestProfileCommandsFollowTLSMode(t *testing.T) {
	for _, name := range []string{"three", "members"} {
		top := mustParseTopology(t, name)
		for mode, forbidden := range map[string]string{
			regions.TLSBuiltin: "--insecure sslmode=disable http://", "disabled": "--certs-dir= sslcert= https:// --cacert=",
		} {
			top.Spec.TLS.Mode = mode
			p, err := kustomize.ProfileOf(top)
			if err != nil {
				t.Fatal(err)
			}
			text := fmt.Sprintf("%+v %+v %+v", *p.Hooks.ClusterID, p.Hooks.HealthCheck.Tables, p.Hooks.Init)
			for word := range strings.FieldsSeq(forbidden) {
				if strings.Contains(text, word) {
					t.Errorf("%s, %s: a command has %s: %s", name, mode, word, text)
				}
			}
			if strings.Contains(text, "{arguments}") || strings.Contains(text, "{scheme}") || strings.Contains(text, "{parameters}") {
				t.Errorf("%s, %s: a placeholder is left: %s", name, mode, text)
			}
		}
	}
}

// Peers use plaintext, and clients can connect with or without certificates.
func TestOptionalCertificates(t *testing.T) {
	top := mustParseTopology(t, "members")
	top.Spec.TLS = regions.TLS{Mode: regions.TLSBuiltin, Certificates: regions.CertificatesOptional}
	c := top.Spec.Regions[0].Clusters[0]
	sts := mustFindObject(t, renderAndBuild(t, top, c.Name), "StatefulSet", top.Pools(c)[0].Name)
	container := valueAt(sts, "spec", "template", "spec", "containers").([]any)[0]
	command := fmt.Sprint(valueAt(container, "command"), valueAt(container, "args"))
	for _, flag := range []string{
		"--listen-client-urls=https://0.0.0.0:2379,http://0.0.0.0:2379", "--listen-peer-urls=http://0.0.0.0:2380", "--peer-cert-file=",
		"--advertise-client-urls=http://", "--initial-advertise-peer-urls=http://",
	} {
		if !strings.Contains(command, flag) {
			t.Errorf("a replica is started without %s: %s", flag, command)
		}
	}
	p, err := kustomize.ProfileOf(top)
	if err != nil {
		t.Fatal(err)
	}
	const host = "kv-0.we1.kv.db.example.com"
	assertEqual(t, "peer address", p.Members.Address.DesiredAddress(host, 0), `["http://`+host+`:2380"]`)
	assertEqual(t, "clients with certificates", strings.Contains(fmt.Sprint(p.Hooks.ClusterID), "--cacert="), true)
	assertEqual(t, "certificates for a second address", strings.Contains(fmt.Sprint(p.EnvFlagConflict.Probe), " --dest-cacert=/"), true)
	assertEqual(t, "clients without certificates", strings.Contains(fmt.Sprint(p.WithoutTLS().Hooks.ClusterID), "--cacert="), false)
}
