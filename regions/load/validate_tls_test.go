package load

import "testing"

func TestTLSValidationWithCustomBase(t *testing.T) {
	const (
		etcd   = "profile: etcd, base: ./base"
		spread = etcd + ", spread: enabled, membership: dynamic"
		nodes  = "profile: cockroachdb, base: ./base, spread: enabled"
		files  = "files: {ca: /a/ca.crt, cert: /a/tls.crt, key: /a/tls.key}"
	)
	for _, c := range []struct{ spec, tls, code, path string }{
		{spread, "mode: builtin, certificates: optional, services: [db]", "", ""},
		{spread, "mode: cert-manager, issuer: {name: a}", "", ""},
		{etcd, "mode: secret, " + files, "", ""},
		{spread, "services: [db]", codeTLSRequired, "mode"},
		{etcd, "mode: builtin", codeNotSupportedYet, "mode"},
		{nodes, "mode: builtin", codeNotSupportedYet, "mode"},
		{spread, "mode: secret, certificates: optional", codeNotForProfile, "certificates"},
		{spread, "mode: builtin, services: [db.bank]", codeInvalidName, "services[0]"},
		{"profile: etcd, image: a:v1, storage: {size: 8Gi, className: a}", "services: [db]", codeNotForProfile, "services"},
		{spread, "mode: builtin, " + files, codeNotForProfile, "files"},
		{nodes, "mode: secret, " + files, codeNotForProfile, "files"},
		{etcd, "mode: secret, directory: /a, " + files, codeNotForProfile, "files"},
		{etcd, "mode: secret, files: {ca: /a, cert: /b, key: tls.key}", codeUnknownValue, "files.key"},
	} {
		_, problems := Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {`+c.spec+
			`, tls: {`+c.tls+`}, dns: {zone: db.example.com}, regions: [{name: r, clusters: [{name: c, replicas: 3}]}]}}`), "t.yaml")
		errs := problems.Errors()
		found := len(errs) == 1 && errs[0].Code == c.code && errs[0].Path == "spec.tls."+c.path
		if c.code == "" && len(errs) > 0 || c.code != "" && !found {
			t.Errorf("%s with %s: %v", c.spec, c.tls, errs)
		}
	}
}
