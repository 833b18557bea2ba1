package manifest

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/load"
)

func TestSettingsForbiddenInHostNetwork(t *testing.T) {
	t.Parallel()
	const code, db = load.CodeHostNetworkForbidden, "containers: [{name: db, ports: [{containerPort: 7000}]}"
	for _, c := range [][2]string{
		{"], securityContext: {sysctls: [{name: net.core.somaxconn, value: '1'}]}", code},
		{"], securityContext: {sysctls: [{name: net/ipv4/tcp_syncookies, value: '1'}]}", code},
		{"], hostUsers: false", code},
		{"], hostnameOverride: db", code},
		{", {name: agent, ports: [{containerPort: 80, hostPort: 8080}]}]", code},
		{", {name: agent, ports: [{containerPort: 7000, protocol: TCP}]}]", code},
		{"], initContainers: [{name: agent, restartPolicy: Always, ports: [{containerPort: 7000}]}]", code + "?"},
		{"], securityContext: {sysctls: [{name: kernel.shm_rmid_forced, value: '1'}]}, hostUsers: true", ""},
		{", {name: agent, ports: [{containerPort: 7000, hostPort: 7000, protocol: UDP}]}]", ""},
		{"], initContainers: [{name: init, ports: [{containerPort: 7000}]}]", ""},
	} {
		assert.Check(t, checkPod(t, "generic", "hostNetwork: true, "+db+c[0], nil, code) == c[1], c[0])
		assert.Check(t, checkPod(t, "generic", db+c[0], nil, code) == "", c[0])
	}
}
