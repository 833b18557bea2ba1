package terraform

var (
	ConnectionDetails = connectionDetails
	IsSecret          = isSecret
)
