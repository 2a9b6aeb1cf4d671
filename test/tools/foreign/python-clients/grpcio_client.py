"""Makes every kind of gRPC call with grpcio itself. Arguments: host, port, and with TLS the path of the CA."""
import os
import pathlib
import queue
import sys

import grpc
from aetcd.rpc import rpc_pb2 as pb
from aetcd.rpc import rpc_pb2_grpc as stubs

host, port, *ca = sys.argv[1:]
options = [("grpc.max_receive_message_length", -1)]
if ca:
    credentials = grpc.ssl_channel_credentials(pathlib.Path(ca[0]).read_bytes())
    channel = grpc.secure_channel(f"{host}:{port}", credentials, options)
else:
    channel = grpc.insecure_channel(f"{host}:{port}", options)
kv, lease = stubs.KVStub(channel), stubs.LeaseStub(channel)


def status_of(call):
    try:
        call()
    except grpc.RpcError as error:
        return error.code(), error.details()
    raise AssertionError("the call succeeded, expected an error")


# Messages that are larger than the windows of flow control, in both directions.
large = os.urandom(1_000_000)
first = min(kv.Put(pb.PutRequest(key=b"large/%d" % i, value=large)).header.revision for i in range(8))
assert [each.value for each in kv.Range(pb.RangeRequest(key=b"large/", range_end=b"large0")).kvs] == [large] * 8

# Many calls at once on one connection.
puts = [kv.Put.future(pb.PutRequest(key=b"many/%d" % i), timeout=30) for i in range(2000)]
assert len({put.result().header.revision for put in puts}) == 2000

# A compressed request.
kv.Put(pb.PutRequest(key=b"zipped", value=b"z" * 100_000), compression=grpc.Compression.Gzip)
assert kv.Range(pb.RangeRequest(key=b"zipped")).kvs[0].value == b"z" * 100_000

# An error arrives with its status and text.
refusal = status_of(lambda: kv.Put(pb.PutRequest(key=b"a", lease=404)))
assert refusal == (grpc.StatusCode.NOT_FOUND, "etcdserver: requested lease not found"), refusal

# A stream in both directions that the client cancels: a watch gets history, and then a new event.
requests = queue.SimpleQueue()
requests.put(pb.WatchRequest(create_request=dict(key=b"large/", range_end=b"large0", start_revision=first)))
watch = stubs.WatchStub(channel).Watch(iter(requests.get, None))
values = (event.kv.value for response in watch for event in response.events)
assert [next(values) for _ in range(8)] == [large] * 8
kv.Put(pb.PutRequest(key=b"large/new", value=b"new"))
assert next(values) == b"new"
watch.cancel()
requests.put(None)

# A stream in both directions that the client closes, and that ends with all its responses.
granted = lease.LeaseGrant(pb.LeaseGrantRequest(TTL=60)).ID
renewals = lease.LeaseKeepAlive(iter([pb.LeaseKeepAliveRequest(ID=granted)] * 3))
assert [renewal.TTL for renewal in renewals] == [60] * 3

# A stream from the server.
backup = stubs.MaintenanceStub(channel).Snapshot(pb.SnapshotRequest())
assert sum(len(part.blob) for part in backup) > 8 * len(large)

# A deadline ends its own call and leaves the connection usable.
requests = queue.SimpleQueue()
idle = stubs.WatchStub(channel).Watch(iter(requests.get, None), timeout=0.2)
assert status_of(lambda: next(idle))[0] == grpc.StatusCode.DEADLINE_EXCEEDED
assert kv.Range(pb.RangeRequest(key=b"many/", range_end=b"many0", count_only=True)).count == 2000

channel.close()
print(f"ok with grpcio {grpc.__version__}")
