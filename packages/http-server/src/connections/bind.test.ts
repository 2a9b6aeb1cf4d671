import assert from 'node:assert/strict';
import { once } from 'node:events';
import { linkSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { StartRefused } from '@muster/process';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { bind } from './bind.ts';

test('a path that cannot be a Unix socket is refused with the reason, not with a stack trace', async () => {
  for (const [path, reason] of [
    [join(tmpdir(), 'a'.repeat(300)), /too long/],
    [join(import.meta.filename, 'socket'), /not a directory/],
  ] as const) {
    const isExplained = (error: unknown) => error instanceof StartRefused && reason.test(error.message);
    await assert.rejects(bind(createServer(), { path }, false), isExplained);
  }
});

const serverSaying = (name: string) =>
  createServer((socket) => socket.on('error', () => {}).end(name)).unref();

test('a Unix socket on which a process listens is not taken over', async () => {
  const path = join(temporaryDirectory('bind'), 'socket');
  await bind(serverSaying('first'), { path }, false);
  await assert.rejects(bind(serverSaying('second'), { path }, false), {
    name: 'StartRefused',
    message: `listen unix ${path}: bind: address already in use: stop the process that listens there, or choose another path`,
  });
  assert.equal(await text(connect(path)), 'first');
});

test('a socket file on which nobody listens is replaced', async () => {
  const path = join(temporaryDirectory('bind'), 'socket');
  const first = serverSaying('first');
  await bind(first, { path: `${path}0` }, false);
  // Closing removes only the name that was bound, so this one stays behind as after a kill.
  linkSync(`${path}0`, path);
  await once(first.close(), 'close');
  await bind(serverSaying('second'), { path }, false);
  assert.equal(await text(connect(path)), 'second');
});
