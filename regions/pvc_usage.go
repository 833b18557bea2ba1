package regions

// VolumeUse is the usage of a volume's file system, in bytes.
type VolumeUse struct{ Capacity, Available int64 }
