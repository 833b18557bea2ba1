package manifest

import (
	"encoding/base64"
	"fmt"
	"testing"

	"gotest.tools/v3/assert"
)

func TestScriptEncodings(t *testing.T) {
	t.Parallel()
	const (
		fails, mayFail  = "script-encoding", "script-encoding?"
		unix, windows   = "#!/bin/sh\nexec db\n", "#!/bin/sh\r\nexec db\r\n"
		python          = "#!/usr/bin/env python3\r\nprint(1)\r\n"
		direct, byShell = "command: [/files/run]", "command: [bash, -e, /files/run]"
	)
	for _, c := range [][3]string{
		{windows, direct, fails},
		{"exec db\r\n", byShell, fails},
		{unix + "if true; then\r\n:\nfi\n", byShell, fails},
		{"#!/bin/sh\rexec db\r", byShell, fails},
		{"\ufeff" + unix, direct, fails},
		{"\xff\xfed\x00b\x00\n\x00", byShell, fails},
		{"d\x00b\x00\n\x00", byShell, fails},
		{"\ufeff" + unix, byShell, fails},
		{windows, "command: [sh, -c, 'cd /files && ./run']", fails},
		{"A=b\r\n", `command: [sh, -c, '. "$(dirname "$0")/run"']`, fails},
		{python, direct, fails},
		{"A=b\r\n", "command: [sh, -c, '. /files/run; exec db']", fails},
		{windows, "workingDir: /files, command: [tini, --, ./run]", fails},
		{windows, "readinessProbe: {exec: {command: [sh, /files/run]}}", fails},
		{windows, "lifecycle: {preStop: {exec: {command: [sh, -c, /files/run]}}}", fails},
		{unix, `command: [sh, -c, "set -e\r\ndb\r\n"]`, fails},

		{windows, "command: [db]", mayFail},
		{"\ufeff" + unix, "command: [sh, /files/run]", mayFail},
		{"\ufeff" + unix, "command: [sh, -c, /files/run]", mayFail},
		{unix + "\r\n", direct, mayFail},
		{python, "command: [python3, /files/run]", mayFail},
		{windows, `command: [sh, -c, 'tr -d "\r" < /files/run | sh']`, mayFail},

		{unix, direct, ""},
		{". /files/run\n", byShell, ""},
		{unix + "printf 'PING\r\n' # one\r\nnc db 80 <<END\nGET /\r\nEND\n", direct, ""},
		{"port=1\r\n", "command: [db, --config, /files/run]", ""},
		{"\x7fELF\r\n\x00", direct, ""},
	} {
		encoded := base64.StdEncoding.EncodeToString([]byte(c[0]))
		for volume, object := range map[string]map[string]any{
			"configMap: {name: files}":    configObject("ConfigMap", "data", "run", c[0]),
			"secret: {secretName: files}": configObject("Secret", "data", "run", encoded),
			"projected: {sources: [{configMap: {name: files, items: [{key: k, path: run}]}}]}": configObject("ConfigMap", "binaryData", "k",
				encoded),
		} {
			got := checkPod(t, "generic", fmt.Sprintf("volumes: [{name: v, %s}], containers: [{name: db, volumeMounts: [{name: v, "+
				"mountPath: /files}], %s}]", volume, c[1]), []map[string]any{object}, fails)
			assert.Check(t, got == c[2], "%q in %s: %q", c, volume, got)
		}
	}
}
