package tree

// Deprecated: Use [ChecksumFileName].
const ManifestName = ChecksumFileName
