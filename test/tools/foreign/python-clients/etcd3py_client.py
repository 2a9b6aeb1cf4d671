"""Watches with etcd3-py from a revision that is past. Arguments: host, port, and with TLS the path of the CA."""
import sys

from etcd3 import Client

host, port, *ca = sys.argv[1:]
client = Client(host, int(port), **(dict(protocol="https", verify=ca[0]) if ca else {}))
first = client.put("py/a", "1").header.revision
client.put("py/a", "2")
client.put("py/b", "3")
seen = []
with client.Watcher("py/", prefix=True, start_revision=first) as watcher:
    for event in watcher:
        seen.append(event.value)
        if len(seen) == 3:
            break
assert seen == [b"1", b"2", b"3"], seen
print("ok")
