"""Run these commands while `musterd` runs:

    pip install -r requirements.txt
    openapi-python-client generate --url http://127.0.0.1:2379/openapi.json --meta none
    python main.py
"""

import os
from base64 import b64decode, b64encode

from muster_gateway_client import Client
from muster_gateway_client.api.kv import get_entry, put_entry
from muster_gateway_client.api.services import list_instances, put_instance
from muster_gateway_client.models import EntryPut, GetEntryEncoding, InstancePut, Metadata, Problem

client = Client(os.environ.get("MUSTER_URL", "http://127.0.0.1:2379"), raise_on_unexpected_status=True)


def checked(result):
    """The generated functions return an error instead of raising it."""
    if isinstance(result, Problem):
        raise RuntimeError(result.detail)
    return result


def put(key, body):
    checked(put_entry.sync(client=client, key=key, body=body))


def get(key, encoding=GetEntryEncoding.AUTO):
    return checked(get_entry.sync(client=client, key=key, encoding=encoding))


put("app/limits", EntryPut(json={"rate": 10}))
put("app/greeting", EntryPut(value="hello"))
put("app/icon", EntryPut(value_base_64=b64encode(b"\xff\x00").decode()))
print(get("app/limits", GetEntryEncoding.JSON).json)
print(get("app/greeting").value)
print(b64decode(get("app/icon", GetEntryEncoding.BASE64).value_base_64))


def register(instance_id, metadata, **fields):
    """An instance expires after its `ttl`, unless you repeat this request or send heartbeats."""
    body = InstancePut(ttl="5m", metadata=Metadata.from_dict(metadata), **fields)
    checked(put_instance.sync("orders", instance_id, client=client, body=body))


def find(**filters):
    found = checked(list_instances.sync("orders", client=client, **filters))
    return [instance.id for instance in found.instances]


register("a", {"team": "red"}, url="http://10.0.0.1", version="1.4.0", tags=["eu"])
register("b", {"team": "red"}, url="http://10.0.0.2", version="2.0.0", tags=["us"])
register("c", {"team": "blue"}, url="http://10.0.0.3", version="2.1.0", tags=["eu"])
print("team red:", find(meta=["team=red"]))
print("tag eu:", find(tag=["eu"]))
print("version 2:", find(version="^2"))
