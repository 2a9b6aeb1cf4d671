/** The tests of the hooks. `react.test.ts` runs this file in a project that has the packed SDK and one version of React. */
import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect, jsonCodec } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { createWatchClient } from '@muster/sdk/modular';
import { MusterProvider, useConfig, useKey, useService } from '@muster/sdk/react';
import { Window } from 'happy-dom';
import { createElement as h, StrictMode, version } from 'react';
import { renderToString } from 'react-dom/server';

const endpoints = process.env.REGISTRY;
const writer = connect({ endpoints, auth: { name: 'root', password: 'secret' } });
const own = (name) => `${name}-${version}`;
const register = (name, id, more) =>
  writer.kv.put(`/muster/default/services/${name}/${id}`, JSON.stringify({ url: `http://${id}/`, ...more }));
const scoped = async (scope) => (await writer.auth.createToken(scope)).token;
const token = await scoped({ services: ['*'], prefixes: ['app/'], configs: [own('theme')] });
const options = () => ({ endpoints, auth: { token: () => token }, logger: { info() {}, warn() {} } });

const window = new Window();
Object.assign(globalThis, { window, document: window.document });
const { createRoot, hydrateRoot } = await import('react-dom/client');
const { flushSync } = await import('react-dom');

let sockets = [];
globalThis.WebSocket = class extends WebSocket {
  sent = [];
  constructor(...given) {
    super(...given);
    sockets.push(this);
  }
  send(text) {
    this.sent.push(JSON.parse(text));
    super.send(text);
  }
};
const subscriptions = () => sockets.flatMap(({ sent }) => sent).filter(({ t }) => t === 'sub').length;
const complaints = [];
console.error = (...said) => complaints.push(said);

async function until(probe) {
  for (let polls = 0; !probe(); polls++) {
    assert.ok(polls < 6000, `this did not come true: ${probe}`);
    await setTimeout(5);
  }
}

/** Shows what `use` returns, and records it. */
function Probe({ use, results = [] }) {
  const result = use();
  results.push(result);
  return result.isLoading ? 'loading' : `${JSON.stringify(result.data)}`;
}

let root;
const strict = (props, ...children) =>
  h(StrictMode, null, props ? h(MusterProvider, props, ...children) : children[0]);
function render(props, ...children) {
  root ??= createRoot(document.createElement('div'));
  flushSync(() => root.render(strict(props, ...children)));
}
const ids = (result) => result.data?.map(({ id }) => id).join();

afterEach(async () => {
  root?.unmount();
  root = undefined;
  await until(() => sockets.every(({ readyState }) => readyState === WebSocket.CLOSED));
  sockets = [];
  assert.deepEqual(complaints.splice(0), []);
});

test('hooks share one socket, equal ones share a subscription, and inline options change nothing', async () => {
  const [name, key] = [own('orders'), own('app/limits')];
  await register(name, 'a', { zone: 'eu', tags: ['x'] });
  await register(name, 'b', { zone: 'us' });
  await register(name, 'c', { zone: 'eu', tags: ['x'], status: 'draining' });
  const [first, second, json, text] = [[], [], [], []];
  const show = () =>
    render(
      { options: options() },
      h(Probe, { results: first, use: () => useService(name, { zone: 'eu', tag: ['x'] }) }),
      h(Probe, {
        results: second,
        use: () => useService(name, { tag: ['x'], zone: 'eu', version: undefined }),
      }),
      h(Probe, { results: json, use: () => useKey(key, { codec: jsonCodec() }) }),
      h(Probe, { results: text, use: () => useKey(key) }),
    );
  show();
  assert.deepEqual(first[0], {
    data: undefined,
    all: undefined,
    isLoading: true,
    isStale: false,
    error: undefined,
  });
  await until(() => ids(second.at(-1)) === 'a' && json.at(-1).data === null);
  assert.equal(first.at(-1).all.length, 2);
  await writer.kv.put(key, '{"max":3}');
  await until(() => json.at(-1).data?.max === 3 && text.at(-1).entry?.value === '{"max":3}');
  const before = [first.at(-1), json.at(-1)];
  show();
  assert.ok(first.at(-1) === before[0] && json.at(-1) === before[1], 'results keep their identity');

  await register(name, 'd', { zone: 'eu', tags: ['x'] });
  await writer.kv.put(key, 'not JSON');
  await until(() => ids(first.at(-1)) === 'a,d' && json.at(-1).error);
  assert.deepEqual([json.at(-1).data, text.at(-1).data], [undefined, 'not JSON']);
  await writer.kv.delete(key);
  await until(() => json.at(-1).data === null && !json.at(-1).error);
  assert.deepEqual([sockets.length, subscriptions()], [1, 2]);
});

test('useConfig keeps the last value that its inline schema accepts, and shares the subscription', async () => {
  const name = own('theme');
  const write = (size) => send(writer, configs.set({ name }, { text: JSON.stringify({ size }) }));
  const validate = async (value) =>
    typeof value.size === 'number'
      ? { value }
      : { issues: [{ message: `got ${value.size}`, path: ['size'] }] };
  await write(1);
  const [checked, raw, denied] = [[], [], []];
  const show = () =>
    render(
      { options: options() },
      h(Probe, { results: checked, use: () => useConfig([name], { '~standard': { validate } }) }),
      h(Probe, { results: raw, use: () => useConfig(name) }),
    );
  show();
  await until(() => checked.at(-1).data?.size === 1);
  assert.deepEqual([checked[0].isLoading, checked.at(-1).version, subscriptions()], [true, 1, 1]);
  const before = checked.at(-1);
  show();
  assert.equal(checked.at(-1), before);

  await write('huge');
  await until(() => raw.at(-1).data?.size === 'huge' && checked.at(-1).error);
  const { data, version, error } = checked.at(-1);
  assert.deepEqual([data, version, error.code], [{ size: 1 }, 1, 'INVALID_CONFIG']);
  assert.doesNotMatch(error.message, /huge/);
  await write(2);
  await until(() => checked.at(-1).data.size === 2 && !checked.at(-1).error);

  render({ options: options() }, h(Probe, { results: denied, use: () => useConfig('other') }));
  await until(() => denied.at(-1).error?.code === 'PERMISSION_DENIED');
  assert.ok(denied.every((result) => result.data === undefined));
});

test('a changed name never shows the old data and keeps the socket, and null follows nothing', async () => {
  await register(own('old'), 'old');
  await register(own('new'), 'new');
  const show = (name) => {
    const results = [];
    render({ options: options() }, h(Probe, { results, use: () => useService(name) }));
    return results;
  };
  assert.deepEqual([show(null).at(-1).isLoading, sockets.length], [false, 0]);
  const old = show(own('old'));
  await until(() => ids(old.at(-1)) === 'old');
  const next = show(own('new'));
  await until(() => ids(next.at(-1)) === 'new');
  assert.deepEqual([...new Set(next.map(ids))], [undefined, 'new']);
  await until(() => sockets[0].sent.some(({ t }) => t === 'unsub'));
  assert.equal(sockets.length, 1);
});

test('a lost socket makes data stale, a failing token function is an error, and both go away', async () => {
  const key = own('app/kept');
  await writer.kv.put(key, 'kept');
  const [keys, services, late] = [[], [], []];
  const show = (supply, ...more) =>
    render(
      { options: { ...options(), auth: { token: supply } } },
      h(Probe, { results: keys, use: () => useKey(key) }),
      h(Probe, { results: services, use: () => useService('nobody') }),
      ...more,
    );
  const last = (...lists) => lists.map((results) => results.at(-1));
  show(() => scoped({ services: ['nobody'], prefixes: ['app/'], ttl: '2s' }));
  await until(() => last(keys, services).every(({ data }) => data));
  sockets.at(-1).close();
  await until(() =>
    [keys, services].every((results) => results.some(({ isStale, error }) => isStale && !error)),
  );
  await until(() => last(keys, services).every(({ isStale }) => !isStale));

  const another = h(Probe, { results: late, use: () => useKey('app/late') });
  const broken = () => Promise.reject(new Error('ログインしてください。'.repeat(9)));
  show(broken);
  await until(() => keys.at(-1).isStale);
  sockets.at(-1).close();
  show(broken, another);
  await until(() => last(keys, services, late).every(({ error }) => error?.code === 'TOKEN_FAILED'));
  assert.deepEqual([keys.at(-1).data, keys.at(-1).isStale, late.at(-1).isLoading], ['kept', true, false]);
  show(() => token, another);
  await until(() =>
    last(keys, services, late).every((it) => it.data !== undefined && !it.error && !it.isStale),
  );
});

test('a refusal is an error, which goes away with a token that allows it', async () => {
  let scope = { prefixes: ['other/'], ttl: '2s' };
  const client = createWatchClient({ endpoints, auth: { token: () => scoped(scope) } });
  const lists = [[], []];
  render(
    { client },
    h(Probe, { results: lists[0], use: () => useKey('app/none') }),
    h(Probe, { results: lists[1], use: () => useService('nobody') }),
  );
  await until(() => lists.every((results) => results.at(-1).error?.code === 'PERMISSION_DENIED'));
  scope = { prefixes: ['app/'], services: ['nobody'] };
  await until(() => lists.every((results) => results.at(-1).data !== undefined && !results.at(-1).error));
  root.unmount();
  await until(() => client.status().state === 'idle');
  await client.close();
});

test("without a provider, hooks use the page's origin", async (t) => {
  globalThis.location = { origin: endpoints };
  t.after(() => delete globalThis.location);
  const results = [];
  render(undefined, h(Probe, { results, use: () => useKey('app/none') }));
  await until(() => results.at(-1).error?.code === 'USER_EMPTY');
});

test('mistakes are named', () => {
  const shown = (props, use) => () => renderToString(strict(props, h(Probe, { use })));
  assert.throws(shown({ endpoints }), /options=\{\{ endpoints: … \}\}/);
  assert.throws(shown({ client: {} }), /client=\{connect/);
  assert.throws(shown({ options: { endpoint: '' } }), /did you mean endpoints/);
  assert.throws(
    shown({}, () => useService('a', { tags: [] })),
    /did you mean tag/,
  );
  const results = [];
  render({ options: options() }, h(Probe, { results, use: () => useKey('') }));
  assert.match(results.at(-1).error.message, /expected a key/);
});

test('a rendered page hydrates without a mismatch', async () => {
  const key = own('app/title');
  await writer.kv.put(key, 'title');
  const page = () => strict({ client: writer }, h('p', null, h(Probe, { use: () => useKey(key) })));
  const container = document.createElement('div');
  container.innerHTML = renderToString(page());
  assert.deepEqual([container.innerHTML, writer.status().state], ['<p>loading</p>', 'idle']);
  root = hydrateRoot(container, page(), { onRecoverableError: console.error });
  await until(() => container.textContent === '"title"');
  await writer.close();
});
