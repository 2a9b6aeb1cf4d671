"""Calls every operation of the generated client but the stream, after the example, and with the generator's defaults."""

import io
import json
import pkgutil
from importlib import import_module

from main import client, find, get, put, register
from muster_gateway_client import api
from muster_gateway_client import models as m
from muster_gateway_client.types import File

modules = {
    found.name.rpartition(".")[2]: import_module(found.name)
    for found in pkgutil.walk_packages(api.__path__, f"{api.__name__}.")
    if not found.ispkg
}
# The example's functions call the last two.
uncalled = set(modules) - {"watch", "put_instance", "list_instances"}


def send(operation, *path, expect=range(200, 300), **parameters):
    uncalled.discard(operation)
    response = modules[operation].sync_detailed(*path, client=client, **parameters)
    assert response.status_code in expect, (operation, response.content)
    return response


def call(operation, *path, **parameters):
    return send(operation, *path, **parameters).parsed


# A stored value that looks like an entry, and keys that a path would lose.
for key in ["a/b", "..", "/a//b/", "a b+c&d=é,%2F"]:
    for value in [{"value": "x", "version": 7}, [1], "text", 0, None]:
        call("put_entry", key=key, body=m.EntryPut(json=value))
        entry = call("get_entry", key=key, encoding=m.GetEntryEncoding.JSON)
        assert (entry.key, entry.json) == (key, value), entry
put("empty", m.EntryPut(value=""))
assert get("empty").value == ""
assert call("get_entry", key="absent", expect=[404]).code == "KEY_NOT_FOUND"

for raw in [b'{"rate":10}', b"hello", b"\xff\x00"]:
    call("put_key", "raw/a", body=File(io.BytesIO(raw)))
    assert call("get_key", "raw/a").payload.read() == raw
call("put_key_by_query", key="raw/b", body=m.JsonObject.from_dict({"rate": 10}))
call("put_key_by_post", key="raw/c", body=File(io.BytesIO(b"c")))
assert get("raw/b", m.GetEntryEncoding.JSON).json == {"rate": 10}
assert [entry.key for entry in call("list_keys", prefix="raw/", keys_only=True).items] == ["raw/a", "raw/b", "raw/c"]
assert call("list_keys", prefix="raw/", count_only=True).count == 3
assert call("list_keys", prefix="raw", delimiter="/").prefixes == ["raw/"]
is_other = m.TxnCompare(key="raw/c", op=m.TxnCompareOp.NOT_EQUAL, value="x")
done = call("txn", body=m.TxnRequest(if_=[is_other], then=[m.TxnOp(get=m.TxnGet(key="raw/c"))]))
assert done.results[0].get.items[0].value == "c"
assert call("batch", body=m.BatchRequest([m.TxnOp(delete=m.TxnDelete(key="empty"))])).results[0].delete.deleted == 1
assert call("delete_key", "raw/a").deleted == 1
assert call("delete_key_by_post", key="raw/b").deleted == 1
assert call("delete_keys", prefix="raw/").deleted == 1

lease = call("grant_lease", body=m.LeaseGrant(ttl=60)).id
assert lease in call("list_leases").leases
assert call("get_lease", lease, keys=True).granted_ttl == 60
assert call("keep_alive_lease", lease).ttl == 60
assert call("keep_alive_leases", body=m.KeepAliveRequest([lease])).results[0].ttl == 60
call("revoke_lease", lease)

register("d", {"team": "red", "note": "x=1, y+z"}, url="http://10.0.0.4", version="3.0.0+7", tags=["eu", "a,b"])
assert find(meta=["team=red", "note=x=1, y+z"]) == ["d"]
assert find(meta=["team=green"]) == []
assert find(tag=["a,b", "eu"]) == ["d"]
assert find(version="3.0.0+7") == ["d"]
assert call("pick_instance", "orders", meta=["team=blue"]).id == "c"
call("put_instance_by_post", "orders", "10.0.0.5:80", body=m.InstancePut(address="10.0.0.5", port=80))
assert call("get_instance", "orders", "10.0.0.5:80").port == 80
call("heartbeat_instance", "orders", "a")
call("heartbeat_instance", "orders", "b", body=m.Heartbeat(health=m.InstanceHealth.WARNING))
assert find(health=[m.InstanceHealth.WARNING, m.InstanceHealth.CRITICAL]) == ["b"]
call("patch_instance", "orders", "a", body=m.InstancePatch(status=m.InstanceStatus.DOWN))
assert find(status=[m.InstanceStatus.DOWN]) == ["a"]
assert [override.id for override in call("list_overrides").overrides] == ["a"]
assert call("list_namespaces").namespaces == ["default"]
call("delete_override", "orders", "a")
assert [one.id for one in call("find_instances", url_query=["http://10.0.0.2"]).instances] == ["b"]
assert call("list_observers", "orders").observers == []
assert call("list_calls").calls == []
assert call("list_traffic").rows == call("get_traffic", "orders").rows == []
call("delete_instance", "orders", "d")
assert {event.service for event in call("list_events", service="orders").events} == {"orders"}
assert call("list_services").services[0].instances == 4
assert "10.0.0.5:80" in [target for group in call("list_prometheus_targets") for target in group.targets]
call("put_rules", "orders", body=m.Rules([m.RouteRule(to=[m.RouteTarget(version="2.0.0", weight=5)])]))
assert call("get_rules", "orders").routes[0].to[0].weight == 5
assert call("start_rollout", "orders", body=m.RolloutStart(version="3.0.0")).share == 5
call("patch_rollout", "orders", body=m.RolloutPatch(state=m.RolloutPatchState.PROMOTED))
assert call("get_rollout", "orders").state == m.RolloutState.PROMOTED
call("put_lanes", body=m.LanesPut(allowed=True))
assert call("list_lanes").allowed
assert call("get_sync_status").origins == call("list_issuers").issuers == []
call("get_user")


def put_text(name, format_, text, **parameters):
    body = File(io.BytesIO(text.encode()))
    return call("put_config", name, format_=m.ConfigFormat(format_), body=body, **parameters)


def read_config(name, **parameters):
    return json.loads(call("get_config", name, **parameters))


for format_, text, value in [
    ("json", '{"city": "Köln"} // c', {"city": "Köln"}),
    ("yaml", "# c\r\ncity: Köln\r\n", {"city": "Köln"}),
    ("toml", 'city = "Köln" # c', {"city": "Köln"}),
    ("properties", "# c\ncity: Köln", {"city": "Köln"}),
    ("env", "CITY=Köln # c", {"CITY": "Köln"}),
    ("text", "Köln\n", "Köln\n"),
]:
    assert put_text(f"formats/{format_}", format_, text).state == m.ConfigRolloutState.PROMOTED
    assert read_config(f"formats/{format_}") == value
    assert call("get_config", f"formats/{format_}", source=True) == text
assert put_text("shop", "yaml", "rate: 1\nrate: 2", expect=[400]).mistakes[0].line == 2
assert call("get_config", "shop", expect=[404]).code == "NOT_FOUND"

call("put_config", "shop", body=m.JsonObject.from_dict({"rate": 10, "burst": 5}))
files = [m.ConfigFile(name="shop", ns="staging", format_=m.ConfigFormat.TOML, text="rate = 1")]
planned = call("apply_configs", body=m.ConfigApply(files), dry_run=True)
assert [(effect.ns, effect.differences[0].after) for effect in planned.effects] == [("staging", "1")]
assert call("apply_configs", body=m.ConfigApply(files)).layers[0].fields.added == ["rate"]
assert read_config("shop", ns="staging") == {"rate": 1, "burst": 5}
assert read_config("shop", over=["formats/yaml", "formats/env"]).keys() == {"city", "CITY", "rate", "burst"}
origins = call("get_config_layers", "shop", ns="staging")
assert {field.path: origins.layers[field.layer].ns for field in origins.values} == {"rate": "staging", "burst": "default"}
assert [layer.ns for layer in call("list_configs", prefix="shop", all_=True).configs[0].layers] == ["default", "staging"]
assert call("delete_config", "shop", ns="staging").layers[0].deleted
assert read_config("shop", ns="staging") == {"rate": 10, "burst": 5}

put_text("shop", "yaml", "rate: 20\nburst: 5", note="for the sale")
diff = call("diff_config", "shop", from_="1", to="2")
assert [(field.path, field.before, field.after) for field in diff.differences] == [("rate", "10", "20")]
assert call("list_config_versions", "shop").versions[0].note == "for the sale"
assert call("roll_back_config", "shop", version=1).layers[0].restores == 1
assert read_config("shop")["rate"] == 10
call("patch_config", "shop", ns="test", body=m.JsonObject.from_dict({"rate": 2}))
call("patch_config", "shop", ns="test", body=[m.ConfigFieldEdit("burst", "7")], if_version=1)
assert read_config("shop", ns="test") == {"rate": 2, "burst": 7}

# A reader that does not answer the offer keeps the change under way.
tag = send("get_config", "shop", reader="py").headers["etag"]
send("get_config", "shop", reader="py", if_none_match=tag, expect=[304])
assert [(reader.id, reader.state) for reader in call("list_config_readers", "shop").readers] == [("py", "taken")]
change = put_text("shop", "yaml", "rate: 30", steps=[12.5, 50], prefer="respond-async", expect=[202])
offered = call("get_config_rollout", "shop", id=change.id)
assert (offered.state, offered.steps) == (m.ConfigRolloutState.OFFERED, [12.5, 50]), offered
ending = m.ConfigRolloutPatch(state=m.ConfigRolloutPatchState.ROLLED_BACK)
assert call("patch_config_rollout", "shop", id=change.id, body=ending).state == m.ConfigRolloutState.ROLLED_BACK
assert read_config("shop")["rate"] == 10

assert call("get_cluster_status").members[0].metrics.watchers >= 0
assert call("list_members").leader == call("get_status").member_id
assert [server.server for server in call("get_secrets_keys").servers] == ["member default"]
assert call("get_document")["openapi"] == "3.1.0"
assert call("login", body=m.Login("ann", "secret"), expect=[409]).code == "AUTH_NOT_ENABLED"
assert call("logout", expect=[401]).code == "USER_EMPTY"
assert call("create_token", body=m.TokenRequest(services=["orders"], ttl="1m")).ttl == 60
assert not uncalled, uncalled
