# Manages a quorate deployment with Terraform or OpenTofu. `terraform apply` installs the database and rolls out changes.
# `terraform destroy` uninstalls it and retains its volumes. See docs/guides/terraform.md.
#
#   module "bank" {
#     source     = "./quorate"
#     topology   = "${path.module}/bank.yaml"
#     kubeconfig = pathexpand("~/.kube/config")
#   }
#
# Each command uses exec, so that interrupting Terraform kills quorate instead of only its parent shell. The next apply can then resume
# immediately. Paths are passed in environment variables, so the shell does not interpret them.

terraform {
  required_version = ">= 1.4"

  required_providers {
    external = {
      source  = "hashicorp/external"
      version = "~> 2.3"
    }
  }
}

variable "topology" {
  description = "Path to the topology file. If the same apply writes this file or a file that it references, set depends_on on the module."
  type        = string
}

variable "kubeconfig" {
  description = "Path to a kubeconfig file with a context for each cluster. It is not read during terraform plan."
  type        = string
}

variable "quorate" {
  description = "Name or path of the quorate binary."
  type        = string
  default     = "quorate"
}

variable "allow_removal" {
  description = "Clusters that this apply may remove or scale down despite scale-in protection. Set it for a single run."
  type        = list(string)
  default     = []
  nullable    = false

  # The names become part of a shell command.
  validation {
    condition     = alltrue([for name in var.allow_removal : can(regex("^[a-z0-9][a-z0-9-]*$", name))])
    error_message = "Each entry must be a cluster name from the topology."
  }
}

variable "assume_safe" {
  description = "Safety checks to skip if their queries fail. An unsafe result still stops the rollout. Set it for a single run."
  type        = list(string)
  default     = []
  nullable    = false

  # The names become part of a shell command.
  validation {
    condition     = alltrue([for name in var.assume_safe : can(regex("^[a-z][a-z-]*$", name))])
    error_message = "Each entry must be the name of a safety check, such as quorum."
  }
}

variable "report" {
  description = "Path of a report that each rollout writes: .html, .json, or .xml for JUnit. By default, no report is written."
  type        = string
  default     = ""
  nullable    = false
}

variable "triggers" {
  description = "Additional values whose change runs a rollout, such as the version of a secret. They are stored in the Terraform state."
  type        = map(string)
  default     = {}
  nullable    = false
}

# Reads only files. The query omits the kubeconfig, so that the result is known at plan time even if the clusters do not exist yet.
data "external" "desired" {
  program = [var.quorate, "terraform", "external"]
  query   = { topology = var.topology, offline = "true" }
}

locals {
  desired = data.external.desired.result

  apply_flags = concat(
    formatlist("--allow-removal %s", var.allow_removal),
    formatlist("--assume-safe %s", var.assume_safe),
    var.report == "" ? [] : ["--report \"$REPORT\""],
  )
}

# Represents the installed deployment. Never rename it or give it replacement triggers: replacing it runs quorate destroy.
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

# Runs a rollout whenever the desired state changes. If the rollout fails or is interrupted, the next `terraform apply` resumes it.
resource "terraform_data" "rollout" {
  triggers_replace = {
    wanted      = local.desired.wanted
    profile     = local.desired.profile
    secret_keys = local.desired.secret_keys
    triggers    = var.triggers
  }
  depends_on = [terraform_data.deployment]

  provisioner "local-exec" {
    command     = join(" ", concat(["exec \"$QUORATE\" apply --auto-approve"], local.apply_flags))
    environment = { QUORATE = var.quorate, QUORATE_FILE = var.topology, QUORATE_KUBECONFIG = var.kubeconfig, REPORT = var.report }
  }
}

# The outputs depend on the rollout, so resources that use them are created after the database is ready.

output "deployment" {
  description = "Name of the deployment."
  value       = local.desired.deployment
  depends_on  = [terraform_data.rollout]
}

output "endpoints" {
  description = "host:port of every replica, alternating between regions. Empty if the topology has no DNS zone."
  value       = compact(split(",", local.desired.endpoints))
  depends_on  = [terraform_data.rollout]
}

output "region_endpoints" {
  description = "host:port of every region. Each name resolves to the region's replicas, so scaling does not change the list."
  value       = compact(split(",", local.desired.region_endpoints))
  depends_on  = [terraform_data.rollout]
}

output "port" {
  description = "Client port from the profile. If the profile declares none, it is null and the endpoints are only host names."
  value       = local.desired.port == "" ? null : tonumber(local.desired.port)
  depends_on  = [terraform_data.rollout]
}

output "tls" {
  description = "Whether the topology enables TLS."
  value       = local.desired.tls == "true"
  depends_on  = [terraform_data.rollout]
}
