package regions

import "encoding/json"

// RetainedPVRecords are the PVs whose reclaim policy a run may have set to Retain, each under its replica's original PVC. An entry is only
// a hint: the PV itself shows whether it exists and is still retained. The entries let credentials that may get PVs, but not list them,
// find a PV that has no PVC.
type RetainedPVRecords []RetainedVolumeRef

// MarshalJSON writes the versioned document.
func (v RetainedPVRecords) MarshalJSON() ([]byte, error) { return encodeVersionedList("volumes", v) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (v *RetainedPVRecords) UnmarshalJSON(data []byte) error {
	return decodeVersionedList("volumes", data, v)
}

func encodeVersionedList[S ~[]E, E any](key string, list S) ([]byte, error) {
	return json.Marshal(map[string]any{"format_version": listFormatVersion, key: append([]E{}, list...)})
}

func decodeVersionedList[S ~[]E, E any](key string, data []byte, list *S) error {
	if string(data) == "null" {
		return nil
	}
	document, err := parseVersionedList(string(data), key)
	if err != nil {
		return err
	}
	*list = make(S, len(document.entries))
	for i, entry := range document.entries {
		if err := json.Unmarshal(entry, &(*list)[i]); err != nil {
			return err
		}
	}
	return nil
}

// ClusterRemovalRecord is a cluster whose removal is complete, but that may still have retained PVs.
type ClusterRemovalRecord struct {
	Name      string `json:"name"`
	Context   string `json:"context"`
	Namespace string `json:"namespace"`
	UID       string `json:"uid"`
	// Volumes are the retained PVs at the time of the removal, under the names that `quorate volumes` gave them. There are none if the
	// cluster was unreachable.
	Volumes []RetainedVolumeRef `json:"volumes,omitempty"`
}

// ClusterRemovalRecords are the removed clusters that one state ConfigMap lists.
type ClusterRemovalRecords []ClusterRemovalRecord

// MarshalJSON writes the versioned document.
func (c ClusterRemovalRecords) MarshalJSON() ([]byte, error) {
	return encodeVersionedList("clusters", c)
}

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (c *ClusterRemovalRecords) UnmarshalJSON(data []byte) error {
	return decodeVersionedList("clusters", data, c)
}
