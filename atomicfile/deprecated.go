package atomicfile

// Deprecated: Use [OSFiles].
type Machine = OSFiles
