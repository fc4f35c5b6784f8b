"""moto on loopback, with what it lacks for our stacks. Usage: server.py <port>

moto would run functions in containers. The deployment check runs them itself, and asks here:

    GET /check/stack?name=<stack>&folder=<path>   resolved resources; unpacks the functions' code
    GET /check/events                             events that rules have matched since the last call
"""

import functools
import io
import json
import logging
import sys
import threading
import zipfile

import jsonpath_ng.ext
from moto.awslambda.models import LambdaBackend
from moto.core.common_models import CloudFormationModel
from moto.dynamodb.models.table import Table
from moto.dynamodbstreams.models import ShardIterator
from moto.events.models import EventBus, Rule
from moto.server import DomainDispatcherApplication, create_backend_app
from moto.sqs.models import Queue
from moto.sqs import models as sqs_models
from werkzeug import Request, Response, run_simple

PORT = int(sys.argv[1])
matched: list[dict] = []


class GlobalTable(CloudFormationModel):
    """A plain table in the stack's region."""

    __module__ = "moto.dynamodb.models"
    cloudformation_type = staticmethod(lambda: "AWS::DynamoDB::GlobalTable")
    cloudformation_name_type = staticmethod(lambda: "TableName")
    has_cfn_attr = Table.has_cfn_attr
    create_from_cloudformation_json = Table.create_from_cloudformation_json
    delete_from_cloudformation_json = Table.delete_from_cloudformation_json


def placeholder(resource_type: str) -> type:
    """Defines a resource that does nothing, so that others can refer to it."""

    class Placeholder(CloudFormationModel):
        __module__ = "moto.awslambda.models"
        physical_resource_id = "placeholder"
        cloudformation_type = staticmethod(lambda: resource_type)
        cloudformation_name_type = staticmethod(lambda: "Name")
        has_cfn_attr = staticmethod(lambda name: True)
        get_cfn_attribute = staticmethod(lambda name: "placeholder")
        create_from_cloudformation_json = classmethod(lambda cls, *_, **__: cls())
        delete_from_cloudformation_json = staticmethod(lambda *_: None)

    return Placeholder


PLACEHOLDERS = [
    placeholder(f"AWS::{name}")
    for name in ["Lambda::Url", "CloudWatch::Alarm", "CloudWatch::CompositeAlarm"]
]


send_to_targets = Rule.send_to_targets


def keep_matching(rule: Rule, event: dict, *_: object, **__: object) -> None:
    if any(":sqs:" in target["Arn"] for target in rule.targets):
        send_to_targets(rule, event)
    elif not rule.scheduled_expression and rule.event_pattern.matches_event(event):
        matched.extend({"target": target["Arn"], "event": event} for target in rule.targets)


read_shard = ShardIterator.get


def read_current_shard(iterator: ShardIterator, limit: int = 1000) -> dict:
    """moto undoes a refused transaction by replacing its tables, and their streams, with copies."""
    table = iterator.streams_backend.dynamodb.get_table(iterator.stream_shard.table.name)
    iterator.stream_shard = table.stream_shard
    return read_shard(iterator, limit)


create_queue = Queue.create_from_cloudformation_json


def list_groups_in_flight(queue):
    """moto counts a message as in flight after its timeout, and so redelivers a FIFO group's last first."""
    return {each.group_id for each in queue.pending_messages if not each.visible}


sqs_models.Queue.pending_message_groups = property(list_groups_in_flight)


def create_named_queue(name: str, resource: dict, *args: object, **kwargs: object) -> Queue:
    """The name that moto generates for a FIFO queue lacks the suffix that it then demands."""
    if resource.get("Properties", {}).get("FifoQueue"):
        name = name.removesuffix(".fifo") + ".fifo"
    return create_queue(name, resource, *args, **kwargs)


Queue.create_from_cloudformation_json = staticmethod(create_named_queue)
ShardIterator.get = read_current_shard
Rule.send_to_targets = keep_matching
LambdaBackend.send_dynamodb_items = lambda *_, **__: None
Queue.lambda_event_source_mappings = property(lambda _: {}, lambda *_: None)
# Values of `Ref`. A bus has none, and that of a queue would send clients to AWS.
EventBus.physical_resource_id = property(lambda bus: bus.name)
Queue.physical_resource_id = property(
    lambda queue: f"http://localhost:{PORT}/{queue.account_id}/{queue.name}"
)
# Without the cache, PutEvents takes seconds.
jsonpath_ng.ext.parse = functools.cache(jsonpath_ng.ext.parse)


def describe_stack(name: str, folder: str) -> dict:
    # Loads every service, which takes seconds that users of DynamoDB alone should not wait for.
    from moto.cloudformation.models import cloudformation_backends
    from moto.cloudformation.parsing import clean_json

    # A scenario begins here, and must not get the last events of the one before.
    matched.clear()
    stack = cloudformation_backends["123456789012"]["us-east-1"].get_stack(name)
    resources = {}
    for logical_id, resource in stack.template_dict["Resources"].items():
        created = stack.resource_map[logical_id]
        resources[logical_id] = {
            "Type": resource["Type"],
            "Properties": clean_json(resource.get("Properties", {}), stack.resource_map),
            "name": getattr(created, "physical_resource_id", None),
        }
        if resource["Type"] == "AWS::Lambda::Function":
            zipfile.ZipFile(io.BytesIO(created.code_bytes)).extractall(f"{folder}/{logical_id}")
    return {"Resources": resources}


@functools.cache
def correct_deleted_stacks() -> None:
    """Not at the start, because this loads every service."""
    from moto.cloudformation.parsing import OutputMap, ResourceMap
    from moto.cloudformation.responses import CloudFormationResponse
    from moto.core.responses import ActionResult

    # To list the exports of a deleted stack, moto would create the exported resources again.
    if isinstance(OutputMap.exports, property):
        OutputMap.exports = functools.cached_property(OutputMap.exports.fget)
        OutputMap.exports.__set_name__(OutputMap, "exports")

    delete_resource = ResourceMap._delete_resource

    def delete_unless_retained(self: ResourceMap, resource: object, declared: dict) -> None:
        """moto keeps a retained resource when its stack is deleted, but not when an update removes it."""
        if declared.get("DeletionPolicy") != "Retain":
            delete_resource(self, resource, declared)

    ResourceMap._delete_resource = delete_unless_retained

    list_live_resources = CloudFormationResponse.list_stack_resources

    def list_stack_resources(self: CloudFormationResponse) -> ActionResult:
        """moto would create the resources of a deleted stack again, and call them complete."""
        stack = self.cloudformation_backend.deleted_stacks.get(self._get_param("StackName"))
        if stack is None:
            return list_live_resources(self)
        summaries = [
            {
                "ResourceType": resource["Type"],
                "PhysicalResourceId": logical_id,
                "ResourceStatus": (
                    "DELETE_SKIPPED" if resource.get("DeletionPolicy") == "Retain" else "DELETE_COMPLETE"
                ),
            }
            for logical_id, resource in stack.template_dict["Resources"].items()
        ]
        return ActionResult({"StackResourceSummaries": summaries})

    CloudFormationResponse.list_stack_resources = list_stack_resources


aws = DomainDispatcherApplication(create_backend_app)


# moto creates a stack's missing resources whenever it looks at them. So a request that overlaps
# the stack's creation or deletion would create resources that nothing deletes.
stacks_lock = threading.Lock()


@Request.application
def application(request: Request) -> object:
    if request.path == "/check/stack":
        with stacks_lock:
            return Response(json.dumps(describe_stack(**request.args), default=str))
    if request.path == "/check/events":
        return Response(json.dumps([matched.pop(0) for _ in range(len(matched))]))
    if "/cloudformation/" in request.headers.get("authorization", ""):
        with stacks_lock:
            correct_deleted_stacks()
            return Response.from_app(aws, request.environ, buffered=True)
    return aws


logging.getLogger("werkzeug").setLevel(logging.ERROR)
run_simple("127.0.0.1", PORT, application, threaded=True)
