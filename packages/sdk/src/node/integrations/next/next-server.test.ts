/** The title and the variables are those of Next.js 16.5.3, in `dist/server/lib/start-server.js`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../core/events.ts';
import { addNextServer } from './next-server.ts';

test('a registration gets the server of Next.js, or a warning that it will not be drained', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const { title, env } = process;
  t.after(() => Object.assign(process, { title, env }) && server.close());
  process.env = { PORT: String(port), __NEXT_PRIVATE_ORIGIN: `http://localhost:${port}` };
  const outcome = (options: object) => {
    let warning = '';
    const logger = { ...SILENT_LOGGER, warn: (text: string) => void (warning = text) };
    const what = addNextServer({ name: 'web', ...options }, logger);
    return what.server === server ? 'server' : warning;
  };

  assert.equal(outcome({ port }), '');
  process.title = 'next-server (v16.5.3)';
  assert.equal(outcome({ port }), 'server');
  assert.equal(outcome({ url: `http://web.internal:${port}/shop` }), 'server');
  assert.match(outcome({ port: 1 }), /exit before web has drained.*NEXT_MANUAL_SIG_HANDLE=true.*env\.PORT/);
  assert.match(outcome({ server: createServer() }), /exit before web has drained/);
  assert.equal(outcome({ port: 1, shutdown: false }), '');
  process.env.NEXT_MANUAL_SIG_HANDLE = 'true';
  assert.equal(outcome({ port: 1 }), '');
});
