package session

import (
	"context"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions/kube"
)

// fakeEtcdctl rejects flags that the variables shadow, with the message of v3.6.16. Otherwise it prints its arguments.
func fakeEtcdctl(variables ...string) execFunc {
	return func(_ context.Context, r kube.ExecRequest) (kube.ExecResult, error) {
		for _, arg := range r.Argv {
			flag, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
			if name := "ETCDCTL_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_")); slices.Contains(variables, name) {
				return kube.ExecResult{ExitCode: 1, Stderr: `{"level":"fatal","msg":"conflicting environment variable is shadowed by ` +
					`corresponding command-line flag (either unset environment variable or disable flag))","environment-variable":"` +
					name + `"}`}, nil
			}
		}
		return kube.ExecResult{Stdout: strings.Join(r.Argv[1:], " ")}, nil
	}
}

func TestFlagsShadowedByEnvVarsAreDropped(t *testing.T) {
	p, err := kustomize.LoadProfile("etcd")
	assert.NilError(t, err)
	const own, other = "--endpoints=http://127.0.0.1:2379", "--endpoints=http://etcd-1.eu1.example.com:2379"
	for name, c := range map[string]struct {
		variables  []string
		given, ran string
	}{
		"none":        {nil, own + " get a", own + " get a"},
		"the address": {[]string{"ETCDCTL_ENDPOINTS"}, own + " get a", "get a"},
		"several":     {[]string{"ETCDCTL_CERT", "ETCDCTL_DIAL_TIMEOUT"}, "--cert=a --cacert=b --dial-timeout=1s", "--cacert=b"},
		"another one": {[]string{"ETCDCTL_ENDPOINTS"}, other + " get a", ""},
	} {
		request := kube.ExecRequest{Argv: strings.Fields("etcdctl " + c.given)}
		result, _, err := execDroppingShadowedFlags(t.Context(), fakeEtcdctl(c.variables...), p.EnvFlagConflict, request)
		assert.NilError(t, err)
		assert.Equal(t, result.Stdout, c.ran, name)
	}
	request := kube.ExecRequest{Argv: p.Client.Command("", p.SeedPort, "get", "a")}
	assert.DeepEqual(t, clientArgvWithoutShadowedFlags(t.Context(), fakeEtcdctl("ETCDCTL_ENDPOINTS"), p, "", request)[1:],
		[]string{"get", "a"})
}
