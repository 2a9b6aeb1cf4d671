/** Each command that has a proxy takes `--allowed-origins`. The browser's test has `musterd proxy`. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { addInstance, awaitOutput } from '../../support/musterd-proxy.ts';
import { portsInARow } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { call, echo, setUpStage } from './stage.ts';

const stage = setUpStage();
const LOGIN = 'https://login.example';
const FLAG = `--allowed-origins=${LOGIN}:443/,null`;

function start(t: TestContext, args: readonly string[], file = ''): Child {
  const cwd = temporaryDirectory('origins');
  if (file) writeFileSync(join(cwd, 'muster.yaml'), file);
  const child = new Child(process.execPath, [MUSTERD, ...args], {
    cwd,
    env: { MUSTER_ENDPOINTS: stage.endpoint },
  });
  t.after(() => child.stop('SIGINT'));
  return child;
}

async function checkAllowed(port: number, origins: readonly string[], status = 200): Promise<void> {
  const post = async (origin: string) => {
    const headers = { origin, 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' };
    return (await call('HTTP/1.1', port, 'localhost', { method: 'POST', headers, body: 'a=1' })).status;
  };
  await until(async () => assert.equal(await post('https://other.example'), 403));
  for (const origin of origins) assert.equal(await post(origin), status);
}

test('run allows origins at its upstream ports', async (t) => {
  await addInstance(stage.muster, 'web', createServer(echo));
  const port = await portsInARow(1);
  start(t, ['run', 'job', FLAG, `--upstream=web=${port}`, '--', 'sleep', '100']);
  await checkAllowed(port, [LOGIN, 'null']);
});

// The requests below name no service, so those that pass get 404.
test('up allows the origins of its flag and of its file', async (t) => {
  const port = await portsInARow(1);
  const file =
    'allowedOrigins: [https://file.example]\nservices: {job: {command: sleep 100, register: false}}';
  start(t, ['up', FLAG, `--local-proxy=${port}`], file);
  await checkAllowed(port, [LOGIN, 'null', 'https://file.example'], 404);
});

test('plain musterd allows origins at its proxy, and not at its registry', async (t) => {
  const port = await portsInARow(3);
  const child = start(t, ['--ephemeral', FLAG, `--port=${port}`, `--local-proxy=${port + 2}`]);
  await awaitOutput(child, /^To stop:/m);
  await checkAllowed(port + 2, [LOGIN, 'null'], 404);

  for (const origin of [LOGIN, 'null']) {
    const write = { method: 'POST', headers: { origin }, body: '{"key":"YQ=="}' };
    const response = await fetch(`http://127.0.0.1:${port}/v3/kv/put`, write);
    assert.equal(response.status, 403, await response.text());
  }
});

test('plain musterd refuses a pattern, and names the flag of the registry', async (t) => {
  await awaitOutput(start(t, ['--ephemeral', '--allowed-origins=*']), /expected origins such as .* --cors/);
});

test('run refuses the flag where it would have no effect', async (t) => {
  await awaitOutput(
    start(t, ['run', 'web', FLAG, '--', 'true']),
    /is for the ports of --upstream and --proxy/,
  );
});
