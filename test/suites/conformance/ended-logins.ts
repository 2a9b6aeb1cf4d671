/** The watches of a login that ends, on every protocol of the gateway. The store was made ready by `prepare`. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { connect } from '@muster/sdk';
import { Watcher } from '../../../packages/gateway/test/v1-harness.ts';
import { base64 } from '../../support/etcd-json.ts';
import { until } from '../../support/until.ts';
import { addUser, asRoot, call, logIn } from './scoped-tokens/suite.ts';

const ORDERS = '/muster/default/services/orders/';
const REFUSED = /invalid[ _]auth[ _]token/i;

/** Returns what the server has sent so far. */
type Stream = () => string;

async function openHttp(t: TestContext, url: string, init: RequestInit): Promise<Stream> {
  const { body } = await fetch(url, { ...init, signal: t.signal });
  let text = '';
  const sink = new WritableStream({ write: (chunk) => void (text += Buffer.from(chunk)) });
  body?.pipeTo(sink).catch(() => {});
  await until(() => /subscribed|created/.test(text));
  return () => text;
}

async function openSocket(t: TestContext, url: string, token: string, sel: object): Promise<Stream> {
  const watcher = await Watcher.open(Number(new URL(url).port), [`bearer.${token}`]);
  t.after(() => watcher.ws.terminate());
  watcher.send({ t: 'sub', id: 'a', sel });
  await watcher.find('subd');
  return () => JSON.stringify(watcher.frames);
}

/** Follows the service `orders` in every way. */
export function openWatches(t: TestContext, url: string, token: string): Promise<Stream[]> {
  const headers = { authorization: `Bearer ${token}`, accept: 'text/event-stream' };
  const range = { key: base64(ORDERS), range_end: base64(`${ORDERS}~`) };
  const body = JSON.stringify({ create_request: range });
  return Promise.all([
    openHttp(t, `${url}/v1/watch?prefix=${ORDERS}`, { headers }),
    openHttp(t, `${url}/v1/watch?service=orders`, { headers }),
    openHttp(t, `${url}/v3/watch`, { method: 'POST', headers: { authorization: token }, body }),
    openSocket(t, url, token, { kv: { prefix: ORDERS } }),
    openSocket(t, url, token, { service: { name: 'orders' } }),
  ]);
}

/** Registers an instance of `orders`, and resolves once all of `streams` have shown it. */
export async function expectChange(store: string, id: string, streams: readonly Stream[]): Promise<void> {
  const key = base64(ORDERS + id);
  await asRoot(store, 'kv/put', { key, value: base64('{"address":"10.0.0.2","port":80}') });
  for (const read of streams) await until(() => read().includes(id) || read().includes(key));
}

export async function expectEnded(streams: readonly Stream[]): Promise<void> {
  for (const read of streams) await until(() => REFUSED.test(read()));
}

/** `name` becomes a user. */
export function testNewPassword(name: string, findServer: () => { url: string; store: string }): void {
  test(`a new password ends the watches of the former one, and an SDK that has it goes on: ${name}`, async (t) => {
    const { url, store } = findServer();
    await addUser(store, name, [ORDERS, 'flags/']);
    const token = await logIn(url, name);
    const ended = await openWatches(t, url, token);
    const others = await openWatches(t, url, await logIn(url, 'root'));
    const { epoch, revision } = await call(url, await logIn(url, 'root'), 'GET /v1/status');
    const poll = call(url, token, `GET /v1/kv?prefix=flags/&wait=50s&since=${epoch}.${revision}`);
    const auth = { name, password: 'pw' };
    await using muster = connect({ endpoints: url, auth });
    const orders = await muster.services.discover('orders');

    auth.password = 'another';
    await asRoot(store, 'auth/user/changepw', auth);
    await expectEnded(ended);
    assert.equal((await poll).status, 401);
    await expectChange(store, name, others);
    await until(() => orders.instances.some(({ id }) => id === name));
  });
}
