/** The guide's commands for a leaked key, on real systemd, under calls and writes. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { until } from '../../../support/until.ts';
import { skipWithoutHosts } from '../../../system/docs/hosts.ts';
import { awaitProgress, readLoad, runUnderLoad } from '../../../system/docs/load.ts';
import {
  awaitOutput,
  checkServices,
  follow,
  hosts,
  installCluster,
  readSteps,
  run,
  SERVICES,
  write,
} from '../../../system/docs/operator.ts';

/** This service calls `orders`, which calls `payments`. The guide replaces the keys of both. */
const CALLER = SERVICES.at(-1) as string;
/** The guide promises the end of calls within this time. */
const PROMISED_MS = 10_000;
/** The expired servers are so many that callers give them their usual share. */
const STRANGERS = [{ permanent: true }, { ttl: '1h' }, ...Array(4).fill({ ttl: '2s' })];
const SERVERS = `import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
for (let i = 0; i < ${STRANGERS.length}; i++)
  createServer({ requireHostHeader: false }, (request, response) => {
    const name = request.headers['muster-confirm'];
    if (name) return request.socket.write(['HTTP/1.1 204 No Content', 'muster-confirmed: ' + name, '', ''].join(String.fromCharCode(13, 10)));
    if (request.url === '/call') writeFileSync('last-call', String(Date.now()));
    response.end('stranger');
  }).listen(9000 + i);
`;

async function registerStrangers(): Promise<void> {
  await write('spare', 'servers.mjs', SERVERS);
  await run('spare', 'node servers.mjs >log 2>&1 &');
  await awaitOutput('spare', `curl -s localhost:${9000 + STRANGERS.length - 1}`, 'stranger');
  await run('admin', 'scp -r muster-cluster/clients/orders 10.0.0.14:');

  const login = '--cacert orders/ca.pem --cert orders/client.pem --key orders/client-key.pem';
  for (const [i, fields] of STRANGERS.entries()) {
    const body = JSON.stringify({ url: `http://10.0.0.14:${9000 + i}`, ...fields });
    const url = `https://10.0.0.12:2379/v1/services/orders/instances/stranger-${i}`;
    await run(
      'spare',
      `curl -fsS ${login} -X PUT -H 'content-type: application/json' -d '${body}' ${url}`,
      '...',
    );
  }
}

after(() => hosts.close());

test('a leaked key loses its calls, and the rightful service loses none', {
  skip: skipWithoutHosts(),
}, async (t) => {
  await installCluster();
  await run('admin', `sed -i 's|${CALLER}: {|& keys: [load/],|' access.yaml`);
  await run('admin', 'musterd ctl access apply access.yaml', '...');

  let revokedAtMs = 0;
  const drill = async () => {
    await registerStrangers();
    await awaitOutput('admin', 'musterd ctl service status orders | grep -c unlisted', '4');

    for (const step of readSteps('cluster.md').filter(({ section }) => section === 'A leaked key')) {
      await follow(step);
      revokedAtMs ||= Date.now();
    }

    const { calls } = await awaitProgress();
    await until(async () => (await readLoad()).calls > calls + 300);
  };
  const report = await runUnderLoad(drill, { caller: CALLER, url: 'http://orders.muster/call' });

  const lastedMs = Number(await run('spare', 'cat last-call', '...')) - revokedAtMs;
  t.diagnostic(
    `${JSON.stringify(report.answers)}, ${report.acknowledged.length} writes, ended after ${lastedMs} ms`,
  );
  assert.deepEqual(report.failures, []);
  assert.deepEqual(Object.keys(report.answers).sort(), ['payments', 'stranger']);
  assert.ok(lastedMs < PROMISED_MS, `the strangers got calls for ${lastedMs} ms`);

  await run('admin', 'musterd ctl service status orders | grep stranger-0', '...down...revoked...');
  await run('admin', 'musterd ctl service deregister orders stranger-0', '...');
  await checkServices();
});
