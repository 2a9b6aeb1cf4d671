import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { listen } from '../../../../../test/support/musterd-proxy.ts';
import { until } from '../../../../../test/support/until.ts';
import { serveV1 } from '../../../../gateway/test/v1-harness.ts';
import { connect } from '../connect.ts';

test("an owner's check says why it fails, until it passes again", async (t) => {
  const server = await serveV1({ deps: { queryPeers: async () => [] } });
  const muster = connect({ endpoints: `127.0.0.1:${server.port}`, logger: { info() {}, warn() {} } });
  t.after(() => muster.close().then(server.stop));
  let isSick = true;
  const { port } = await listen(createServer((_, response) => response.writeHead(isSick ? 503 : 200).end()));
  const healthInterval = '20ms';
  const cases = [
    [/503/, { check: { http: '/health', interval: healthInterval } }],
    [
      /^no database$/,
      {
        healthInterval,
        health: () => (isSick ? ({ health: 'critical', reason: 'no database' } as const) : 'passing'),
      },
    ],
    [
      /threw no disk$/,
      { healthInterval, health: () => (isSick ? assert.fail('no disk') : ('passing' as const)) },
    ],
  ] as const;
  for (const [reason, options] of cases) {
    isSick = true;
    const { id } = await muster.services.register({
      name: 'orders',
      url: `http://127.0.0.1:${port}`,
      shutdown: false,
      ...options,
    });
    const awaitReason = (health: string) =>
      until(async () => {
        const { instance } = await server.registry.getInstance({ ns: 'default', service: 'orders', id }, {});
        return instance.health === health && instance.healthReason;
      });
    assert.match((await awaitReason('critical')) ?? '', reason);
    isSick = false;
    assert.equal(await awaitReason('passing'), undefined);
  }
});
