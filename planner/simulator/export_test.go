package simulator

// SeedCount exposes seedCount to the external test package.
var SeedCount = seedCount
