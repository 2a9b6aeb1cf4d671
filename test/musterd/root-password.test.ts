/** A container that is given a password for root must never be open to others. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../support/at-exit.ts';
import { Child } from '../support/child.ts';
import { freePorts } from '../support/ports.ts';
import { MUSTERD } from '../support/programs.ts';

/** Starts a container, and returns the first answer to a call without a login that is not "try again". */
async function firstAnswer(t: TestContext, path: string, body: object) {
  const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [
    `--data-dir=${temporaryDirectory('root-password')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
  ];
  const env = { ETCD_ROOT_PASSWORD: 'root-secret' };
  const child = new Child(process.execPath, [MUSTERD, 'container', ...flags], { env });
  t.after(() => child.stop('SIGKILL'));
  for (;;) {
    const init = { method: 'POST', body: JSON.stringify(body), signal: t.signal };
    const response = await fetch(`${url}/v3/${path}`, init).catch(() => t.signal.throwIfAborted());
    const text = await response?.text();
    if (response && response.status !== 503) return text;
  }
}

test('a client that comes before root has its password cannot add a user', { timeout: 60_000 }, async (t) => {
  const answer = await firstAnswer(t, 'auth/user/add', { name: 'early', options: { no_password: true } });
  assert.match(answer ?? '', /user name is empty/);
});
