package kube

import (
	"reflect"
	"testing"
)

// liveStatefulSetJSON was applied by quorate, and has one environment variable added by kubectl.
const liveStatefulSetJSON = `{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"db","namespace":"n","uid":"u","resourceVersion":"7","managedFields":[
 {"manager":"quorate","operation":"Apply","apiVersion":"apps/v1","fieldsType":"FieldsV1","fieldsV1":{"f:spec":{"f:template":{"f:spec":{"f:nodeSelector":{"f:disk":{}},"f:containers":{"k:{\"name\":\"db\"}":{".":{},"f:name":{},"f:image":{},
  "f:resources":{"f:requests":{"f:cpu":{},"f:memory":{}}},"f:env":{"k:{\"name\":\"OURS\"}":{".":{},"f:name":{},"f:value":{}}}}}}}}}},
 {"manager":"kubectl-set","operation":"Update","apiVersion":"apps/v1","fieldsType":"FieldsV1","fieldsV1":{"f:spec":{"f:template":{"f:spec":{"f:containers":{"k:{\"name\":\"db\"}":{"f:env":{"k:{\"name\":\"THEIRS\"}":{".":{},"f:name":{},"f:value":{}}}}}}}}}}]},
 "spec":{"replicas":3,"serviceName":"db","podManagementPolicy":"Parallel","revisionHistoryLimit":10,"selector":{"matchLabels":{"app":"db"}},
 "updateStrategy":{"type":"RollingUpdate","rollingUpdate":{"partition":3}},
 "template":{"metadata":{"labels":{"app":"db"}},"spec":{"dnsPolicy":"ClusterFirst","restartPolicy":"Always","schedulerName":"default-scheduler","securityContext":{},"terminationGracePeriodSeconds":30,"nodeSelector":{"disk":"fast"},
  "containers":[{"name":"db","image":"db:v1","imagePullPolicy":"IfNotPresent","terminationMessagePath":"/dev/termination-log","terminationMessagePolicy":"File","resources":{"requests":{"cpu":"1","memory":"1Gi"}},
   "env":[{"name":"OURS","value":"1"},{"name":"THEIRS","value":"2"}]}]}}}}`

// Only semantic changes appear in the result, not differences in notation.
func TestMergeClientSide(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		container, spec string // additional JSON fields of the container and the pod
		change          func(spec, container map[string]any)
	}{
		"the same": {
			`"resources":{"requests":{"cpu":"1","memory":"1Gi"}},"env":[{"name":"OURS","value":"1"}]`,
			`"nodeSelector":{"disk":"fast"}`, nil,
		},
		"quantities spelt otherwise, empty fields": {
			`"resources":{"requests":{"cpu":"1000m","memory":"1024Mi"},"limits":{}},"env":[{"name":"OURS","value":"1"}],"args":[],"command":null,"tty":false`,
			`"nodeSelector":{"disk":"fast"},"hostNetwork":false,"tolerations":[],"initContainers":null,"subdomain":""`, nil,
		},
		"a number for a quantity": {
			`"resources":{"requests":{"cpu":1,"memory":"1Gi"}},"env":[{"name":"OURS","value":"1"}]`, `"nodeSelector":{"disk":"fast"}`, nil,
		},
		"more memory": {
			`"resources":{"requests":{"cpu":"1","memory":"2048Mi"}},"env":[{"name":"OURS","value":"1"}]`, `"nodeSelector":{"disk":"fast"}`,
			func(_, container map[string]any) {
				container["resources"] = map[string]any{"requests": map[string]any{"cpu": "1", "memory": "2Gi"}}
			},
		},
		"managed node selector removed": {
			`"resources":{"requests":{"cpu":"1"}},"env":[{"name":"OURS","value":"1"}]`, `"hostNetwork":false`,
			func(spec, container map[string]any) {
				spec["nodeSelector"] = nil
				container["resources"] = map[string]any{"requests": map[string]any{"cpu": "1", "memory": nil}}
			},
		},
		"managed variable removed": {
			`"resources":{"requests":{"cpu":"1","memory":"1Gi"}}`, `"nodeSelector":{"disk":"fast"}`,
			func(_, container map[string]any) {
				container["env"] = []any{map[string]any{"name": "THEIRS", "value": "2"}}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			live := mustDecodeObject(t, liveStatefulSetJSON)
			object := mustDecodeObject(t,
				`{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"db","namespace":"n"},"spec":{"replicas":5,"template":{"spec":{`+
					test.spec+`,"containers":[{"name":"db","image":"db:v1",`+test.container+`}]}}}}`)
			want := withoutServerFields(live)
			if test.change != nil {
				spec := want.Object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
				test.change(spec, spec["containers"].([]any)[0].(map[string]any))
			}
			if got := withoutServerFields(mergeClientSide(object, live)); !reflect.DeepEqual(got.Object, want.Object) {
				t.Errorf("\n got %v\nwant %v", got.Object, want.Object)
			}
		})
	}
}

func TestMergeLeavesCustomAndMalformedObjectsUnchanged(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w"},"spec":{"cpu":"1000m"}}`,
		`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c"},"data":"b"}`,
	} {
		object, live := mustDecodeObject(t, text), mustDecodeObject(t, text)
		if got := mergeClientSide(object, live); !reflect.DeepEqual(got.Object, object.Object) {
			t.Errorf("%v, want %v", got.Object, object.Object)
		}
	}
}
