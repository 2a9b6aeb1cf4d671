"""Watches with aetcd from a revision that is past. Arguments: host, port."""
import asyncio
import sys

import aetcd

host, port = sys.argv[1:]


async def main():
    async with aetcd.Client(host=host, port=int(port)) as client:
        first = await client.put(b"aetcd/a", b"1")
        await client.put(b"aetcd/a", b"2")
        await client.put(b"aetcd/b", b"3")
        seen = []
        async for event in await client.watch_prefix(b"aetcd/", start_revision=first.header.revision):
            seen.append(event.kv.value)
            if len(seen) == 3:
                break
        assert seen == [b"1", b"2", b"3"], seen
        lease = await client.lease(10)
        assert (await lease.refresh()).TTL == 10


asyncio.run(asyncio.wait_for(main(), 10))
print("ok")
