# Creates three local Kubernetes clusters, their kubeconfig and a simulated CockroachDB in one apply. From the repository root:
#
#   make build && export PATH=$PWD/bin:$PATH
#   cd docs/examples/terraform-sandbox
#   tofu init && tofu apply
#   quorate status --kubeconfig kubeconfig
#   tofu apply -var deletion_protection=false && tofu destroy

variable "sandbox_name" {
  description = "Name of the sandbox to create. Destroying the configuration deletes it."
  type        = string
  default     = "terraform"
}

variable "deletion_protection" {
  description = "Refuse to uninstall the database. Null selects the module's default, which is true."
  type        = bool
  default     = null
}

# In production, your cloud provider's cluster resources and a kubeconfig file take the place of this resource.
resource "terraform_data" "clusters" {
  input            = { name = var.sandbox_name, kubeconfig = "${path.module}/kubeconfig" }
  triggers_replace = var.sandbox_name

  provisioner "local-exec" {
    command     = <<-EOT
      set -e
      sandbox up --name "$NAME" --cluster usw1=us-west1 --cluster use1=us-east1 --cluster euw1=europe-west1
      cp "$(sandbox kubeconfig --name "$NAME")" "$FILE"
    EOT
    environment = { NAME = self.input.name, FILE = self.input.kubeconfig }
  }

  provisioner "local-exec" {
    when        = destroy
    command     = "sandbox down --name \"$NAME\" && rm -f \"$FILE\""
    environment = { NAME = self.input.name, FILE = self.input.kubeconfig }
  }
}

module "bank" {
  source   = "../terraform"
  topology = "${path.module}/topology.yaml"
  report   = "${path.module}/run.html"

  deletion_protection = var.deletion_protection

  # This reference orders the operations: the clusters are created before the database, and destroyed after it.
  kubeconfig = terraform_data.clusters.output.kubeconfig

  # A new sandbox is empty, so it needs a new installation.
  triggers = { clusters = terraform_data.clusters.id }
}

output "endpoints" {
  description = "The replicas' addresses, for clients that fail over between regions."
  value       = module.bank.endpoints
}
