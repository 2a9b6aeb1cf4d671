/** A container that is given a password for root must never be open to others. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

const PASSWORD = { ETCD_ROOT_PASSWORD: 'root-secret' };

/** Returns a container's URL, and a function that starts it with the same data each time. */
async function container(t: TestContext) {
  const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [
    `--data-dir=${temporaryDirectory('root-password')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
  ];
  const run = (env: NodeJS.ProcessEnv) => {
    const child = new Child(process.execPath, [MUSTERD, 'container', ...flags], { env });
    t.after(() => child.stop('SIGKILL'));
    return child;
  };
  return { url, run };
}

/** Starts a container and returns its URL. */
async function start(t: TestContext) {
  const { url, run } = await container(t);
  run(PASSWORD);
  return url;
}

/** Returns the first answer to a call without a login that is not "try again". */
async function firstAnswer(t: TestContext, url: string, init: RequestInit = {}) {
  for (;;) {
    const response = await fetch(url, { ...init, signal: t.signal }).catch(() => t.signal.throwIfAborted());
    const text = await response?.text();
    if (response && response.status !== 503) return text;
  }
}

test('a client that comes before root has its password cannot add a user', async (t) => {
  const body = JSON.stringify({ name: 'early', options: { no_password: true } });
  const answer = await firstAnswer(t, `${await start(t)}/v3/auth/user/add`, { method: 'POST', body });
  assert.match(answer ?? '', /user name is empty/);
});

test('a container is neither ready nor healthy while it still refuses clients', async (t) => {
  const url = await start(t);
  await Promise.race(['readyz', 'health'].map((path) => firstAnswer(t, `${url}/${path}`)));
  const response = await fetch(`${url}/v3/kv/range`, { method: 'POST', body: '{"key":"YQ=="}' });
  assert.match(await response.text(), /user name is empty/);
});

test('users that keep authentication off open the store only with ALLOW_NONE_AUTHENTICATION=yes', async (t) => {
  const { url, run } = await container(t);
  const open = run({});
  const body = JSON.stringify({ name: 'early', options: { no_password: true } });
  await firstAnswer(t, `${url}/v3/auth/user/add`, { method: 'POST', body });
  await open.stop();
  const read = { method: 'POST', body: '{"key":"YQ=="}' };

  for (const variables of [{}, { ALLOW_NONE_AUTHENTICATION: 'no' }]) {
    const closed = run({ ...PASSWORD, ...variables });
    await closed.ready(async () => assert.match(closed.output, /`auth enable`/), 60_000);
    assert.equal((await fetch(`${url}/v3/kv/range`, read)).status, 503);
    assert.equal((await fetch(`${url}/readyz`)).status, 503);
    assert.match(closed.output, /ALLOW_NONE_AUTHENTICATION=yes/);
    await closed.stop();
  }

  run({ ...PASSWORD, ALLOW_NONE_AUTHENTICATION: 'yes' });
  assert.match((await firstAnswer(t, `${url}/v3/kv/range`, read)) ?? '', /"revision"/);
});
