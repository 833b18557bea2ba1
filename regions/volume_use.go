package regions

// VolumeUse is how full the file system of a volume is, in bytes.
type VolumeUse struct{ Capacity, Available int64 }
