# Creates the stack of `table.json`, or of `complete.json` after `aws cloudformation package`.

variable "name" {
  type        = string
  default     = "holdfast"
  description = "Name of the CloudFormation stack"
}

variable "namespace" {
  type        = string
  default     = "default"
  description = "Namespace that programs with the policy can use"
}

variable "template" {
  type        = string
  default     = null
  description = "Path of a packaged template, if you want another one than table.json"
}

variable "bus_name" {
  type        = string
  default     = null
  description = "With complete.json: name of the event bus. Each stack in a region needs its own"
}

variable "preview" {
  type        = bool
  default     = false
  description = "If true, the table and all its data are deleted with the stack"
}

variable "restored_stream_arn" {
  type        = string
  default     = null
  description = "After a restore, the ARN of the restored table's stream. Keep it set, or the stack creates a new, empty table"
}

resource "aws_cloudformation_stack" "holdfast" {
  name          = var.name
  template_body = file(coalesce(var.template, "${path.module}/../table.json"))
  parameters    = { for name, value in { Namespace = var.namespace, BusName = var.bus_name, Preview = tostring(var.preview), RestoredStreamArn = var.restored_stream_arn } : name => value if value != null }
  capabilities  = ["CAPABILITY_IAM"]
}

output "table_name" {
  value = aws_cloudformation_stack.holdfast.outputs["TableName"]
}

output "client_policy_arn" {
  description = "Unknown during each update of the stack, so an attachment needs ignore_changes = [policy_arn]"
  value       = aws_cloudformation_stack.holdfast.outputs["ClientPolicyArn"]
}
