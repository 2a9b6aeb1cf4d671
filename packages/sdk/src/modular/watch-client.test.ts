import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { tokenApi } from '../../../gateway/test/token-api.ts';
import { serveV1, type TestServer } from '../../../gateway/test/v1-harness.ts';
import { MusterError } from '../core/errors.ts';
import { connect } from '../node/connect.ts';
import { bearer, createWatchClient, discover, get, watch } from './watch-client.ts';

let server: TestServer;
let guarded: TestServer;
before(async () => {
  server = await serveV1();
  guarded = await serveV1({ wrap: (api) => tokenApi(api, new Map()) });
});
after(() => Promise.all([server.stop(), guarded.stop()]));

const at = ({ port }: TestServer) => `http://127.0.0.1:${port}`;
const failed = (code: string) => (error: unknown) => error instanceof MusterError && error.code === code;

test('functions over one client read, watch and find', async () => {
  await using writer = connect({ endpoints: at(server) });
  await using client = createWatchClient({ endpoints: at(server) });
  assert.equal(await get(client, 'app/a'), null);
  const { modRevision } = await writer.kv.put('app/a', '1');
  const entry = await get(client, 'app/a');
  assert.deepEqual([entry?.value, entry?.modRevision], ['1', modRevision]);
  assert.equal(client.status().state, 'idle');

  const seen: string[] = [];
  for await (const change of watch(client, 'app/')) {
    if (change.type === 'synced') await writer.kv.put('app/b', '2');
    else seen.push(`${change.cause} ${change.type === 'put' ? change.entry.key : change.key}`);
    if (seen.length === 2) break;
  }
  assert.deepEqual(seen, ['snapshot app/a', 'live app/b']);

  await writer.services.register({ name: 'orders', id: 'o1', url: 'http://a/', shutdown: false });
  await using view = await discover(client, 'orders');
  assert.deepEqual(
    view.instances.map(({ id }) => id),
    ['o1'],
  );
});

test('what waits ends with the client, and a client of another kind is refused', async () => {
  const client = createWatchClient({ endpoints: 'http://127.0.0.1:1' });
  const waiting = get(client, 'app/a');
  await client.close();
  await assert.rejects(waiting, failed('CLOSED'));
  await using other = connect({ endpoints: at(server) });
  assert.throws(() => watch(other, 'app/'), /expected a client from createWatchClient\(\)/);
});

test('a refused token is asked for again, and the same one is not shown twice', async () => {
  const tokens = ['stale.1', 'good.1'];
  await using client = createWatchClient({
    endpoints: at(guarded),
    auth: bearer(() => tokens.shift() ?? 'none'),
  });
  assert.equal(await get(client, 'app/a'), null);
  await using nobody = createWatchClient({ endpoints: at(guarded) });
  await assert.rejects(get(nobody, 'app/a'), failed('USER_EMPTY'));
  await using stale = createWatchClient({ endpoints: at(guarded), auth: bearer(() => 'stale.1') });
  const cause = new Promise<string>((resolve) =>
    stale.on('status', (status) => {
      if (status.state === 'backoff' && status.cause.startsWith('login failed')) resolve(status.cause);
    }),
  );
  get(stale, 'app/a').catch(() => {});
  assert.match(await cause, /expected a new one, got the refused one/);
});
