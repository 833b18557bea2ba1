# Manages a quorate deployment with Terraform or OpenTofu. `terraform apply` installs the database and rolls out topology changes.
# `terraform destroy` uninstalls it and retains its volumes.
#
#   module "bank" {
#     source     = "./quorate"
#     topology   = abspath("bank.yaml")
#     kubeconfig = pathexpand("~/.kube/config")
#   }
#
# Each command uses exec, so that interrupting Terraform kills quorate instead of only its parent shell. The next apply can then resume immediately.

variable "topology" {
  description = "Path to the topology file."
  type        = string
}

variable "kubeconfig" {
  description = "Path to a kubeconfig file with a context for each cluster."
  type        = string
}

variable "quorate" {
  description = "Name or path of the quorate binary."
  type        = string
  default     = "quorate"
}

variable "allow_removal" {
  description = "Clusters that this apply may remove or scale down despite scale-in protection. Pass with -var for a single run."
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for name in var.allow_removal : can(regex("^[a-z0-9][a-z0-9-]*$", name))])
    error_message = "Each entry must be a cluster name from the topology."
  }
}

# Represents the installed deployment. It has no replacement triggers, because replacing it would run quorate destroy first.
resource "terraform_data" "deployment" {
  input = {
    quorate    = var.quorate
    topology   = var.topology
    kubeconfig = var.kubeconfig
  }

  provisioner "local-exec" {
    when        = destroy
    command     = "exec \"$QUORATE\" destroy --auto-approve"
    environment = { QUORATE = self.input.quorate, QUORATE_FILE = self.input.topology, QUORATE_KUBECONFIG = self.input.kubeconfig }
  }
}

# Runs a rollout whenever the topology file changes. If the rollout fails or is interrupted, the next `terraform apply` resumes it.
resource "terraform_data" "rollout" {
  triggers_replace = [filesha256(var.topology)]
  depends_on       = [terraform_data.deployment]

  provisioner "local-exec" {
    command     = "exec \"$QUORATE\" apply --auto-approve${join("", formatlist(" --allow-removal %s", var.allow_removal))}"
    environment = { QUORATE = var.quorate, QUORATE_FILE = var.topology, QUORATE_KUBECONFIG = var.kubeconfig }
  }
}
