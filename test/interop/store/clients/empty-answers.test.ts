/** Two answers of etcd have no header, and its client for Rust looks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { canRun, KINDS, startServers } from './servers.ts';

for (const kind of KINDS) {
  test(`${kind} answers a defragmentation and a move of the leader with nothing`, {
    skip: !canRun(kind),
  }, async () => {
    const servers = await startServers(kind);
    const call = async (path: string, body: object): Promise<string> => {
      const options = { method: 'POST', body: JSON.stringify(body) };
      return (await fetch(`${servers.endpoints[0]}/v3/maintenance/${path}`, options)).text();
    };
    try {
      const { leader } = JSON.parse(await call('status', {})) as { leader: string };
      assert.equal(await call('defragment', {}), '{}');
      assert.equal(await call('transfer-leadership', { targetID: leader }), '{}');
    } finally {
      await servers.stop();
    }
  });
}
