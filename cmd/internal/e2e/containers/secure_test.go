package containers

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// getsCertificates enables TLS in two rollouts. The first adds certificates and dynamic membership, and members accept clients with and
// without TLS. The second also upgrades etcd, moves peers to https URLs and requires client certificates.
func (d *deployment) getsCertificates() *client {
	d.t.Helper()
	c := d.client()
	c.begins("nothing happens")
	c.writes(100)
	c.begins("certificates come")
	d.leavesRootBehind(func(s *settings) { s.Optional, s.Static = true, false })
	holds(d.t, c.leaves(), "certificates come")
	d.expectEmpty()

	d.write(func(s *settings) { s.Secure = true }) // the client now uses https
	c.connects()
	c.begins("nothing happens")
	c.writes(100)
	d.write(func(s *settings) { s.Optional = false })
	d.upgrades(c)
	if r := d.etcdctl("us1", "member", "list"); strings.Contains(r.Stdout, "http://") {
		d.t.Errorf("members still use their previous addresses: %s", r.Stdout)
	}
	if r := d.fleet.kubectl(d.t, "us1", "exec", "-n", d.settings.Name, d.pod(), "--", "/usr/local/bin/etcdctl", "--command-timeout=3s",
		"--endpoints=https://127.0.0.1:2379", "--insecure-skip-tls-verify", "get", "x"); r.Code == 0 {
		d.t.Errorf("a client without a certificate was accepted: %s", r.Stdout)
	}
	return c
}

func (d *deployment) getsNewOnes() {
	d.t.Helper()
	started, serial := d.uids(), d.serial()
	name := regions.CertificatesName(d.settings.Name)
	if err := d.fleet.clients["us1"].CoreV1().ConfigMaps(d.settings.Name).Delete(d.t.Context(), name, metav1.DeleteOptions{}); err != nil {
		d.t.Fatal(err)
	}
	plan := d.plan()
	if len(plan.Steps) != 1 || plan.Steps[0].Payload.Hook != "certificates" || plan.Steps[0].Disruptive() {
		d.t.Fatalf("the steps are %+v", plan.Steps)
	}
	d.apply()
	if now := d.serial(); now == serial {
		d.t.Error("no new certificate was issued")
	}
	if now := d.uids(); now != started {
		d.t.Errorf("members were restarted: %s, and before %s", now, started)
	}
}

// serial returns the certificate of the member in us1, from the certificates ConfigMap.
func (d *deployment) serial() string {
	d.t.Helper()
	held, err := d.fleet.clients["us1"].CoreV1().ConfigMaps(d.settings.Name).Get(d.t.Context(), regions.CertificatesName(d.settings.Name),
		metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	return held.Data["member.crt"]
}
