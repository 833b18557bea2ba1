package rfc2136

// Deprecated: Use [MaxBatchBytes].
const MaxMessage = MaxBatchBytes

// Deprecated: Use [NotStoredError].
type NotHeldError = NotStoredError

// Deprecated: Use [UnknownOutcomeError].
type OutcomeError = UnknownOutcomeError
