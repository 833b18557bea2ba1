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

// mostLost is the number of transient failures after which UpdateState gives up.
const mostLost = 3

// records reads and writes a deployment's state ConfigMap.
type records struct{ *connection }

// ReadRecord reads the state ConfigMap. Exists is false if there is none yet. A corrupt critical key is an error, because acting without
// it is unsafe.
func (r records) ReadRecord(ctx context.Context, namespace, deployment string) (regions.Record, error) {
	stored, err := r.getRecord(ctx, namespace, deployment)
	if err != nil || stored == nil {
		return regions.Record{}, err
	}
	return r.decodeRecord(stored)
}

// UpdateRecord reads the state ConfigMap, calls edit, and writes the result conditionally. It retries after a conflict or a lost
// response, so edit may run several times, including on its own result. Nothing is written if edit changes nothing or returns an error.
func (r records) UpdateRecord(ctx context.Context, namespace, deployment string, edit func(*regions.Record) error) error {
	backoff := wait.Backoff{Duration: 20 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 10}
	var last error
	lost := 0
	err := wait.ExponentialBackoffWithContext(ctx, backoff, func(ctx context.Context) (bool, error) {
		last = r.editRecord(ctx, namespace, deployment, edit)
		if transient(last) && !errors.Is(last, context.DeadlineExceeded) { // a timeout is not retried
			lost++
			return lost == mostLost, nil
		}
		return !apierrors.IsConflict(last) && !apierrors.IsAlreadyExists(last), nil
	})
	if last == nil && err != nil {
		return r.explain(ctx, "update ConfigMap/"+namespace+"/"+regions.RecordName(deployment), err)
	}
	return last
}

func (r records) editRecord(ctx context.Context, namespace, deployment string, edit func(*regions.Record) error) error {
	stored, err := r.getRecord(ctx, namespace, deployment)
	if err != nil {
		return err
	}
	if stored == nil {
		stored = &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: regions.RecordName(deployment)}}
	}
	record, err := r.decodeRecord(stored)
	if err != nil {
		return err
	}
	if err := edit(&record); err != nil {
		return err
	}
	data, err := encodeRecord(record, stored.Data)
	if err != nil {
		return fmt.Errorf("cluster %s: cannot encode the state ConfigMap of %s: %w", r.name, deployment, err)
	}
	topologies := string(stored.BinaryData[keyTopologies]) != string(record.Topologies)
	if stored.ResourceVersion != "" && maps.Equal(data, stored.Data) && !topologies {
		return nil
	}
	stored.Data = data
	if topologies {
		stored.BinaryData = maps.Clone(stored.BinaryData)
		if stored.BinaryData == nil {
			stored.BinaryData = map[string][]byte{}
		}
		stored.BinaryData[keyTopologies] = []byte(record.Topologies)
	}
	metav1.SetMetaDataLabel(&stored.ObjectMeta, managedByLabel, ManagerQuorate)
	return r.putRecord(ctx, stored)
}

func (r records) putRecord(ctx context.Context, stored *corev1.ConfigMap) error {
	configMaps := r.clientset.CoreV1().ConfigMaps(stored.Namespace)
	return r.request(ctx, fmt.Sprintf("write ConfigMap/%s/%s", stored.Namespace, stored.Name), func(ctx context.Context) error {
		var err error
		if stored.ResourceVersion == "" {
			_, err = configMaps.Create(ctx, stored, metav1.CreateOptions{FieldManager: ManagerQuorate})
		} else {
			_, err = configMaps.Update(ctx, stored, metav1.UpdateOptions{FieldManager: ManagerQuorate})
		}
		return err
	})
}

// getRecord returns nil if the ConfigMap does not exist.
func (r records) getRecord(ctx context.Context, namespace, deployment string) (*corev1.ConfigMap, error) {
	var stored *corev1.ConfigMap
	err := r.read(ctx, fmt.Sprintf("get ConfigMap/%s/%s", namespace, regions.RecordName(deployment)),
		func(ctx context.Context) (err error) {
			stored, err = r.clientset.CoreV1().ConfigMaps(namespace).Get(ctx, regions.RecordName(deployment), metav1.GetOptions{})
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

func (r records) decodeRecord(stored *corev1.ConfigMap) (regions.Record, error) {
	// A corrupt run history must not block a run, so it is decoded only by its readers.
	record := regions.Record{
		Exists: stored.ResourceVersion != "", Runs: regions.Runs(stored.Data[keyRuns]),
		Topologies: regions.Topologies(stored.BinaryData[keyTopologies]),
	}
	for _, key := range recordKeys(&record) {
		if stored.Data[key.name] == "" {
			continue
		}
		err := json.Unmarshal([]byte(stored.Data[key.name]), key.at)
		if err != nil && key.only {
			return regions.Record{}, fmt.Errorf("cluster %s: state ConfigMap/%s/%s has an invalid value in key %s: %w (%s)", r.name,
				stored.Namespace, stored.Name, key.name, err, repairAdvice(key.name))
		}
		if err != nil {
			reflect.ValueOf(key.at).Elem().SetZero()
		}
	}
	slices.SortFunc(record.Inventory, regions.ObjectRef.Compare)
	if record.Clusters == nil {
		record.Clusters = map[string]string{}
	}
	return record, nil
}

// encodeRecord returns the ConfigMap's data in a deterministic order, and preserves unknown keys.
func encodeRecord(record regions.Record, stored map[string]string) (map[string]string, error) {
	record.Inventory = append([]regions.ObjectRef{}, record.Inventory...) // never null
	slices.SortFunc(record.Inventory, regions.ObjectRef.Compare)
	record.Inventory = slices.Compact(record.Inventory)
	data := maps.Clone(stored)
	if data == nil {
		data = map[string]string{}
	}
	for _, key := range recordKeys(&record) {
		if !key.always && key.empty() {
			if key.goes {
				delete(data, key.name)
			}
			continue
		}
		encoded, err := json.MarshalIndent(key.at, "", " ")
		if err != nil {
			return nil, err
		}
		data[key.name] = string(encoded)
	}
	if record.Runs != "" {
		data[keyRuns] = string(record.Runs)
	}
	return data, nil
}

// repairAdvice says how to repair a corrupt key. Most keys describe only their own cluster, so another cluster's copy would be wrong.
func repairAdvice(key string) string {
	if key == keyDatabase {
		return "restore this ConfigMap key from a backup, or from the same ConfigMap in another cluster"
	}
	return "correct the JSON, or restore this ConfigMap key from a backup of this cluster"
}
