package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/regions"
)

// managedByLabel is the recommended label that names the tool which manages an object
// (kubernetes.io, "Recommended Labels").
const managedByLabel = "app.kubernetes.io/managed-by"

// maxTransientFailures is the number of transient failures after which UpdateState gives up.
const maxTransientFailures = 3

// stateStore reads and writes a deployment's state ConfigMap.
type stateStore struct{ *connection }

// ReadState reads the state ConfigMap. Exists is false if there is none yet. A corrupt critical key is an error, because acting without
// it is unsafe.
func (r stateStore) ReadState(ctx context.Context, namespace, deployment string) (regions.StateConfigMap, error) {
	stored, err := r.getStateConfigMap(ctx, namespace, deployment)
	if err != nil || stored == nil {
		return regions.StateConfigMap{}, err
	}
	return r.decodeState(stored)
}

// UpdateState reads the state ConfigMap, calls edit, and writes the result conditionally. It retries after a conflict or a lost
// response, so edit may run several times, including on its own result. Nothing is written if edit changes nothing or returns an error.
func (r stateStore) UpdateState(ctx context.Context, namespace, deployment string, edit func(*regions.StateConfigMap) error) error {
	backoff := wait.Backoff{Duration: 20 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 10}
	var last error
	lost := 0
	err := wait.ExponentialBackoffWithContext(ctx, backoff, func(ctx context.Context) (bool, error) {
		last = r.updateStateOnce(ctx, namespace, deployment, edit)
		if isTransientError(last) && !errors.Is(last, context.DeadlineExceeded) { // a timeout is not retried
			lost++
			return lost == maxTransientFailures, nil
		}
		return !apierrors.IsConflict(last) && !apierrors.IsAlreadyExists(last), nil
	})
	if last == nil && err != nil {
		return r.classifyError(ctx, "update ConfigMap/"+namespace+"/"+regions.StateConfigMapName(deployment), err)
	}
	return last
}

func (r stateStore) updateStateOnce(ctx context.Context, namespace, deployment string, edit func(*regions.StateConfigMap) error) error {
	stored, err := r.getStateConfigMap(ctx, namespace, deployment)
	if err != nil {
		return err
	}
	if stored == nil {
		stored = &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: regions.StateConfigMapName(deployment)}}
	}
	state, err := r.decodeState(stored)
	if err != nil {
		return err
	}
	data, err := editState(&state, stored.Data, edit)
	if err != nil {
		return err
	}
	topologiesChanged := string(stored.BinaryData[stateKeyTopologies]) != string(state.Topologies)
	if stored.ResourceVersion != "" && maps.Equal(data, stored.Data) && !topologiesChanged {
		return nil
	}
	stored.Data = data
	if topologiesChanged {
		stored.BinaryData = maps.Clone(stored.BinaryData)
		if stored.BinaryData == nil {
			stored.BinaryData = map[string][]byte{}
		}
		stored.BinaryData[stateKeyTopologies] = []byte(state.Topologies)
	}
	metav1.SetMetaDataLabel(&stored.ObjectMeta, managedByLabel, ManagerQuorate)
	return r.createOrUpdateConfigMap(ctx, stored)
}

// editState keeps the text of every key that edit leaves unchanged. Another version may encode it differently, and an admission policy
// denies a schedule any change to most keys.
func editState(state *regions.StateConfigMap, stored map[string]string, edit func(*regions.StateConfigMap) error) (
	map[string]string, error,
) {
	before, err := encodeState(*state, stored)
	if err != nil {
		return nil, err
	}
	if err := edit(state); err != nil {
		return nil, err
	}
	data, err := encodeState(*state, stored)
	if err != nil {
		return nil, err
	}
	for key, text := range stored {
		if data[key] == before[key] {
			data[key] = text
		}
	}
	return data, nil
}

func (r stateStore) createOrUpdateConfigMap(ctx context.Context, stored *corev1.ConfigMap) error {
	configMaps := r.clientset.CoreV1().ConfigMaps(stored.Namespace)
	return r.doRequest(ctx, fmt.Sprintf("write ConfigMap/%s/%s", stored.Namespace, stored.Name), func(ctx context.Context) error {
		var err error
		if stored.ResourceVersion == "" {
			_, err = configMaps.Create(ctx, stored, metav1.CreateOptions{FieldManager: ManagerQuorate})
		} else {
			_, err = configMaps.Update(ctx, stored, metav1.UpdateOptions{FieldManager: ManagerQuorate})
		}
		return err
	})
}

// getStateConfigMap returns nil if the ConfigMap does not exist.
func (r stateStore) getStateConfigMap(ctx context.Context, namespace, deployment string) (*corev1.ConfigMap, error) {
	var stored *corev1.ConfigMap
	err := r.doRead(ctx, fmt.Sprintf("get ConfigMap/%s/%s", namespace, regions.StateConfigMapName(deployment)),
		func(ctx context.Context) (err error) {
			stored, err = r.clientset.CoreV1().ConfigMaps(namespace).Get(ctx, regions.StateConfigMapName(deployment), metav1.GetOptions{})
			return err
		})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return stored, nil
}

func (r stateStore) decodeState(stored *corev1.ConfigMap) (regions.StateConfigMap, error) {
	// A corrupt run history must not block a run, so it is decoded only by its readers.
	state := regions.StateConfigMap{
		Exists: stored.ResourceVersion != "", Created: stored.CreationTimestamp.Time, Runs: regions.RunHistory(stored.Data[stateKeyRuns]),
		Topologies: regions.TopologyHistory(stored.BinaryData[stateKeyTopologies]), Owner: stored.Data[stateKeyOwner],
	}
	for _, key := range stateKeys(&state) {
		if stored.Data[key.name] == "" {
			continue
		}
		err := json.Unmarshal([]byte(stored.Data[key.name]), key.field)
		if err != nil && key.critical {
			return regions.StateConfigMap{}, fmt.Errorf("cluster %s: state ConfigMap/%s/%s has an invalid value in key %s: %w (%s)", r.name,
				stored.Namespace, stored.Name, key.name, err, corruptKeyHint(key.name))
		}
		if err != nil {
			reflect.ValueOf(key.field).Elem().SetZero()
		}
		if err != nil && regions.IsSafetyStateKey(key.name) {
			state.Damaged = append(state.Damaged, key.name)
		}
	}
	slices.SortFunc(state.Inventory, regions.ObjectRef.Compare)
	if state.Clusters == nil {
		state.Clusters = map[string]string{}
	}
	return state, nil
}

// encodeState returns the ConfigMap's data in a deterministic order, and preserves unknown keys.
func encodeState(state regions.StateConfigMap, stored map[string]string) (map[string]string, error) {
	state.Inventory = append([]regions.ObjectRef{}, state.Inventory...) // never null
	slices.SortFunc(state.Inventory, regions.ObjectRef.Compare)
	state.Inventory = slices.Compact(state.Inventory)
	data := maps.Clone(stored)
	if data == nil {
		data = map[string]string{}
	}
	for _, key := range stateKeys(&state) {
		if slices.Contains(state.Damaged, key.name) && key.isEmpty() {
			continue // dropping it would turn "unknown" into "not set"
		}
		if !key.alwaysWrite && key.isEmpty() {
			if key.deleteWhenEmpty {
				delete(data, key.name)
			}
			continue
		}
		encoded, err := json.MarshalIndent(key.field, "", " ")
		if err != nil {
			return nil, fmt.Errorf("cannot encode %s of the state ConfigMap: %w", key.name, err)
		}
		data[key.name] = string(encoded)
	}
	if data[stateKeyOwner] = state.Owner; state.Owner == "" {
		delete(data, stateKeyOwner)
	}
	if state.Runs != "" {
		data[stateKeyRuns] = string(state.Runs)
	}
	return data, nil
}

// corruptKeyHint says how to repair a corrupt key. Most keys describe only their own cluster, so another cluster's copy would be wrong.
func corruptKeyHint(key string) string {
	if key == stateKeyDatabase {
		return "restore this ConfigMap key from a backup, or from the same ConfigMap in another cluster"
	}
	return "correct the JSON, or restore this ConfigMap key from a backup of this cluster"
}
