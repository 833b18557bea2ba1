# Manages a quorate deployment with Terraform or OpenTofu. `terraform apply` installs the database and rolls out changes.
# With deletion_protection = false, `terraform destroy` uninstalls it and retains its volumes. See docs/guides/terraform.md.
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
  description = "Path to a kubeconfig file with a context for each cluster, or a list of such paths. Only read_ca_bundle reads it in a plan."
  type        = any

  validation {
    condition     = var.kubeconfig == null || can(join(":", flatten([var.kubeconfig])))
    error_message = "It must be a path, or a list of paths."
  }
}

variable "read_ca_bundle" {
  description = "Read the output ca_bundle from the clusters, also in every plan. By default, it is read if the topology has spec.roles."
  type        = bool
  default     = null
}

variable "quorate" {
  description = "Name or path of the quorate binary."
  type        = string
  default     = "quorate"
  nullable    = false
}

variable "deletion_protection" {
  description = "Refuse to uninstall the database. To destroy it, first apply with this set to false."
  type        = bool
  default     = true
  nullable    = false
}

variable "take_over_from" {
  description = "Owner ID of another Terraform state, from which this one takes over the deployment. Only a new claim uses it."
  type        = string
  default     = ""
  nullable    = false
}

variable "gitops_suspended" {
  description = "Confirm that Argo CD or Flux no longer reconciles the StatefulSets. A destroy uses the value of the last apply."
  type        = bool
  default     = false
  nullable    = false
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
# A missing topology fails the preconditions below instead, because they do not block a destroy.
data "external" "desired" {
  program = [var.quorate, "terraform", "external"]
  query   = { topology = var.topology, offline = "true", allow_missing = "true" }
}

locals {
  kubeconfig         = var.kubeconfig == null ? null : join(":", flatten([var.kubeconfig]))
  connection_secrets = try(jsondecode(local.desired.connection_secrets), {})

  # A kubeconfig's content, as YAML, JSON or base64, would be stored in the state. A variable's validation would print it.
  kubeconfig_is_path = local.kubeconfig == null || !can(regex("\n|^\\s*[{]|^(YXBpVmVyc2lvbj|a2luZDog|Y2x1c3RlcnM6|LS0tC|ewo|eyJ)[^.]*$", local.kubeconfig))

  desired  = data.external.desired.result
  identity = terraform_data.identity.input
  target   = { clusters = local.desired.clusters, kubeconfig = local.kubeconfig, topology = var.topology }

  environment = {
    QUORATE            = var.quorate
    QUORATE_FILE       = var.topology
    QUORATE_KUBECONFIG = local.kubeconfig
    OWNER              = terraform_data.identity.id
    DIGEST             = local.desired.digest
  }
  common_flags = "--auto-approve --owner \"$OWNER\" --expect-digest \"$DIGEST\""

  apply_flags = concat(
    formatlist("--allow-removal %s", var.allow_removal),
    formatlist("--assume-safe %s", var.assume_safe),
    var.gitops_suspended ? ["--gitops-suspended"] : [],
    ["$${REPORT:+--report=\"$REPORT\"}"],
  )
}

# Keeps the name and namespace of the first apply. Its ID is the owner ID.
resource "terraform_data" "identity" {
  input = { name = local.desired.deployment, namespace = local.desired.namespace }

  lifecycle {
    ignore_changes = [input]

    precondition {
      condition     = local.desired.deployment != ""
      error_message = "The topology file does not exist. If this configuration writes it, set depends_on on the module."
    }
    precondition {
      condition     = local.kubeconfig_is_path
      error_message = "kubeconfig must be a file's path, not its content. Write the content with a local_sensitive_file, and pass its filename."
    }
  }
}

# Records the owner ID in a deployment that is already installed. It precedes terraform_data.deployment, so a state whose claim is
# refused has nothing to destroy. A claim accepts any unowned deployment and any empty clusters, so no variable may trigger it.
resource "terraform_data" "claim" {
  input            = local.target
  triggers_replace = { owner = terraform_data.identity.id }

  lifecycle {
    ignore_changes = [input]

    precondition {
      condition     = local.desired.deployment == local.identity.name && local.desired.namespace == local.identity.namespace
      error_message = <<-EOT
        This state manages deployment ${local.identity.namespace}/${local.identity.name}, but the topology describes
        ${local.desired.namespace}/${local.desired.deployment}. Check the workspace and the topology file. To leave the first deployment
        running and manage the second, apply with -replace=module.NAME.terraform_data.identity.
      EOT
    }
  }

  provisioner "local-exec" {
    command     = "exec \"$QUORATE\" terraform claim ${local.common_flags} --take-over-from \"$PREVIOUS\""
    environment = merge(local.environment, { PREVIOUS = var.take_over_from })
  }
}

# Checks a new target before terraform_data.deployment stores it for the destroy. Only the claim's target may be empty.
resource "terraform_data" "owner_check" {
  triggers_replace = local.target

  provisioner "local-exec" {
    command     = "exec \"$QUORATE\" terraform check --owner \"$OWNER\" --expect-digest \"$DIGEST\" --require-owner=\"$MOVED\""
    environment = merge(local.environment, { MOVED = terraform_data.claim.input != local.target })
  }
}

# Represents the installed deployment. Never rename it or give it replacement triggers: replacing it uninstalls the database.
resource "terraform_data" "deployment" {
  input = {
    quorate             = var.quorate
    topology            = var.topology
    kubeconfig          = local.kubeconfig
    name                = local.identity.name
    namespace           = local.identity.namespace
    owner               = terraform_data.identity.id
    clusters            = local.desired.clusters
    statefulsets        = local.desired.statefulsets
    deletion_protection = var.deletion_protection
    gitops_suspended    = var.gitops_suspended
  }
  depends_on = [terraform_data.claim, terraform_data.owner_check]

  provisioner "local-exec" {
    when    = destroy
    command = <<-EOT
      command -v "$QUORATE" > /dev/null || QUORATE=quorate # the last apply's path may not exist on a new runner
      exec "$QUORATE" terraform destroy --auto-approve --deletion-protection="$PROTECTED" --gitops-suspended="$SUSPENDED" \
        --owner "$OWNER" --deployment "$NAME" --namespace "$NAMESPACE" --clusters "$CLUSTERS" --statefulsets "$SETS"
    EOT
    environment = {
      QUORATE            = self.input.quorate
      QUORATE_FILE       = self.input.topology
      QUORATE_KUBECONFIG = self.input.kubeconfig

      # A state that an earlier version of the module wrote lacks these until its next apply.
      NAME      = try(self.input.name, "")
      NAMESPACE = try(self.input.namespace, "")
      OWNER     = try(self.input.owner, "")
      CLUSTERS  = try(self.input.clusters, "")
      SETS      = try(self.input.statefulsets, "")
      PROTECTED = try(self.input.deletion_protection, true)
      SUSPENDED = try(self.input.gitops_suspended, false)
    }
  }
}

# Runs the first rollout after a claim, which is the only one that may install into empty clusters. It is retried until it succeeds.
resource "terraform_data" "install" {
  triggers_replace = { claim = terraform_data.claim.id }
  depends_on       = [terraform_data.deployment]

  provisioner "local-exec" {
    # The marker file keeps the empty rollout that follows from overwriting the report.
    command     = <<-EOT
      [ -z "$REPORT" ] || touch -- "$REPORT.install"
      exec "$QUORATE" apply ${local.common_flags} ${join(" ", local.apply_flags)}
    EOT
    environment = merge(local.environment, { REPORT = var.report })
  }
}

# Runs a rollout whenever the desired state changes, and once a quarter to renew certificates that are due. If the rollout fails or is
# interrupted, the next `terraform apply` resumes it.
resource "terraform_data" "rollout" {
  triggers_replace = {
    digest     = local.desired.digest
    install    = terraform_data.install.id
    deployment = terraform_data.deployment.id
    renewal    = local.desired.renewal_period
    triggers   = var.triggers
  }

  provisioner "local-exec" {
    command     = <<-EOT
      if [ -n "$REPORT" ] && rm -- "$REPORT.install" 2> /dev/null; then REPORT=; fi
      exec "$QUORATE" apply --require-owner ${local.common_flags} ${join(" ", local.apply_flags)}
    EOT
    environment = merge(local.environment, { REPORT = var.report })
  }
}

# Without ca_bundle in its query, this contacts no cluster.
data "external" "installed" {
  program = [var.quorate, "terraform", "external"]
  query = merge(
    { topology = var.topology, offline = "true", allow_missing = "true" },
    coalesce(var.read_ca_bundle, length(local.connection_secrets) > 0) ? { ca_bundle = "true", kubeconfig = local.kubeconfig } : {},
  )
  depends_on = [terraform_data.rollout]

  # Because of this condition, Terraform also defers the read while the resource that writes the kubeconfig has pending changes, as it has
  # on a new runner.
  lifecycle {
    postcondition {
      condition     = can(self.result.deployment)
      error_message = "quorate returned no deployment."
    }
  }
}

# The outputs depend on the rollout, so resources that use them are created after the database is ready.

output "deployment" {
  description = "Name of the deployment."
  value       = local.desired.deployment
  depends_on  = [terraform_data.rollout]
}

output "owner_id" {
  description = "ID with which the clusters identify this Terraform state as the deployment's owner."
  value       = terraform_data.identity.id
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

output "connection_string" {
  description = "Connection string with every replica, for the default database. Null if the profile has no client.connectionString or the topology has no DNS zone."
  value       = lookup(local.desired, "connection_string", "") == "" ? null : lookup(local.desired, "connection_string", "")
  depends_on  = [terraform_data.rollout]
}

output "service_connection_string" {
  description = "Connection string with the one address that every cluster has, for the default database. Null without spec.endpoints."
  value       = lookup(local.desired, "service_connection_string", "") == "" ? null : lookup(local.desired, "service_connection_string", "")
  depends_on  = [terraform_data.rollout]
}

output "namespace" {
  description = "Namespace of the deployment, unless a cluster overrides it."
  value       = local.desired.namespace
  depends_on  = [terraform_data.rollout]
}

output "connection_secrets" {
  description = "Name of the connection Secret of each role in spec.roles. The passwords never reach the Terraform state."
  value       = local.connection_secrets
  depends_on  = [terraform_data.rollout]
}

output "role_connection_strings" {
  description = "Connection string of each role in spec.roles, with its database and without its password."
  value       = try(jsondecode(local.desired.role_connection_strings), {})
  depends_on  = [terraform_data.rollout]
}

output "ca_bundle" {
  description = "PEM certificates of the CAs that clients must trust. Null if read_ca_bundle is off."
  value       = try(data.external.installed.result.ca_bundle, null)

  precondition {
    condition     = try(data.external.installed.result.ca_bundle, "unread") != ""
    error_message = <<-EOT
      Cannot read the CA bundle: ${try(data.external.installed.result.ca_bundle_problem, "see quorate status")}.
      To continue without it, set read_ca_bundle = false.
    EOT
  }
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
