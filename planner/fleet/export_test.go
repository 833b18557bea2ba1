package fleet

// Seeds exposes seedCount to the external test package.
var Seeds = seeds
