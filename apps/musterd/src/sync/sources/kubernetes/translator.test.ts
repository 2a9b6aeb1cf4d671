/** The orders of events that a real cluster shows only by chance. test/interop/registry/sync has the real one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecordingSink } from '../../../../test/recording-sink.ts';
import { chooseScheme, type Kind, type KubeObject } from './objects.ts';
import { REMOVAL_DELAY_MS, Translator } from './translator.ts';

type Change = readonly [Kind, KubeObject, isDeleted?: boolean];
const WEB = { name: 'web', port: 80 };
const UNREADY = { serving: false };
const TERMINATING = { serving: true, terminating: true };

const identify = (name: string, namespace = 'shop') => ({ name, namespace, uid: `${namespace}/${name}` });
const makeService = ({
  namespace = 'shop',
  annotations = {},
  creationTimestamp = '2020',
  ports = [WEB] as object[],
} = {}): Change => [
  'services',
  { metadata: { ...identify('orders', namespace), annotations, creationTimestamp }, spec: { ports } },
];
const makePod = (name: string, version = '1'): Change => [
  'pods',
  { metadata: { ...identify(name), labels: { version } } },
];
const makeEndpoint = (name: string, conditions = {}, uid = `shop/${name}`) => ({
  addresses: ['192.0.2.1'],
  conditions,
  targetRef: { kind: 'Pod', name, uid },
});
const makeSlice = (
  name: string,
  endpoints: ReturnType<typeof makeEndpoint>[],
  { namespace = 'shop', ports = [WEB] } = {},
): Change => [
  'endpointslices',
  {
    metadata: { ...identify(name, namespace), labels: { 'kubernetes.io/service-name': 'orders' } },
    ports,
    endpoints,
  },
];
const remove = ([kind, object]: Change): Change => [kind, object, true];
const ORDERS = [makeService(), makePod('a'), makeSlice('one', [makeEndpoint('a')])];

function start(listed: readonly Change[], sink = new RecordingSink(), refused = new Map<string, string>()) {
  const translator = new Translator(sink, true, refused);
  for (const [kind, object] of listed) translator.apply(kind, object, false);
  translator.replace(0);
  /** Returns what the sink was told. */
  const change = (nowMs: number, ...changes: Change[]) => {
    sink.calls.length = 0;
    for (const [kind, object, isDeleted = false] of changes) translator.apply(kind, object, isDeleted);
    translator.publish(nowMs);
    return sink.calls;
  };
  return { sink, refused, change, ids: [...sink.instances.keys()] };
}

test('a pod that moves between slices costs no write, whether it is missing or listed twice meanwhile', () => {
  const { change } = start(ORDERS);
  assert.deepEqual(change(0, makeSlice('one', [])), []);
  assert.deepEqual(change(REMOVAL_DELAY_MS - 1, makeSlice('two', [makeEndpoint('a')])), []);
  assert.deepEqual(change(REMOVAL_DELAY_MS, makeSlice('three', [makeEndpoint('a')])), []);
  assert.deepEqual(change(REMOVAL_DELAY_MS, remove(makeSlice('two', []))), []);
  assert.deepEqual(change(9 * REMOVAL_DELAY_MS), []);
});

test('a missing pod goes after the delay, which other changes do not prolong, also if a list missed it', () => {
  const { change, ids } = start([makeService(), makePod('a')], start(ORDERS).sink);
  assert.deepEqual(ids, ['orders/a']);
  assert.deepEqual(change(REMOVAL_DELAY_MS - 1, makeSlice('one', [])), []);
  assert.deepEqual(change(REMOVAL_DELAY_MS), ['delete orders/a']);
});

test('a missing pod goes at once if it was terminating, or when it or its Service is deleted', () => {
  for (const [first, second] of [
    [makeSlice('one', [makeEndpoint('a', TERMINATING)]), makeSlice('one', [])],
    [makeSlice('one', []), remove(makePod('a'))],
    [makeSlice('one', []), remove(makeService())],
  ] as const) {
    const { change } = start(ORDERS);
    change(0, first);
    assert.deepEqual(change(0, second), ['delete orders/a']);
  }
});

test('a Service that is applied to a wiped cluster deletes nothing', () => {
  const { change, ids } = start([makeService()], start(ORDERS).sink);
  assert.deepEqual([ids, change(REMOVAL_DELAY_MS)], [[], []]);
});

test('the next importer knows that a pod has served, but a successor with its name has not', () => {
  const { sink, change } = start(
    [...ORDERS, makeSlice('one', [makeEndpoint('a', UNREADY)])],
    start(ORDERS).sink,
  );
  assert.partialDeepStrictEqual(sink.list(), [{ status: 'up', health: 'critical' }]);
  change(
    0,
    makeSlice('two', [makeEndpoint('a', UNREADY, 'next')]),
    makeSlice('one', [makeEndpoint('a', TERMINATING)]),
  );
  assert.deepEqual(
    sink.list().map(({ status, version }) => [status, version]),
    [['starting', undefined]],
  );
});

test("a version may arrive after its slice, and outlasts its pod's deletion", () => {
  const { change } = start([makeService(), makeSlice('one', [makeEndpoint('a')])]);
  assert.deepEqual(change(0, makePod('a')), ['put orders/a']);
  assert.deepEqual(change(0, remove(makePod('a'))), []);
});

test('a port stays chosen when it gets a name and another is put before it, also for the next importer', () => {
  const endpoints = [makeEndpoint('a')];
  const { sink, change } = start([
    makeService({ ports: [{ port: 80, targetPort: 80 }] }),
    makeSlice('one', endpoints, { ports: [{ name: '', port: 80 }] }),
  ]);
  const ports = [
    { name: 'admin', port: 9 },
    { ...WEB, targetPort: 80 },
  ];
  const changes = [makeService({ ports }), makeSlice('one', endpoints, { ports })];
  for (const one of changes) assert.deepEqual(change(0, one), []);
  assert.equal(start(changes, sink).sink.list()[0]?.port, 80);
  assert.equal(start(changes).sink.list()[0]?.port, 9);
});

test('a Service of another namespace neither joins, displaces nor succeeds the one that has its name', () => {
  const older = { namespace: 'staging', creationTimestamp: '2010' };
  const staging = [makeService(older), makeSlice('one', [makeEndpoint('b')], older)];
  const { sink, refused, change } = start(ORDERS);
  assert.deepEqual(change(0, ...staging), []);
  assert.match([...sink.warnings].join(), /staging\/orders is skipped: shop\/orders has the name orders/);
  assert.deepEqual(start([...staging, ...ORDERS], sink).ids, ['orders/a']);
  assert.deepEqual(start([...ORDERS, ...staging]).ids, ['orders/b']);
  assert.deepEqual(change(0, remove(makeService()), ...staging), ['delete orders/a']);
  assert.deepEqual(start(staging, sink, refused).ids, []);
  assert.deepEqual(change(0, makeService({ ...older, annotations: { 'muster/name': 'orders' } })), [
    'put orders/b',
  ]);
});

test('a bad annotation skips its Service with a warning that names it', () => {
  for (const name of ['muster/sync', 'muster/name', 'muster/port']) {
    const { sink, ids } = start([...ORDERS, makeService({ annotations: { [name]: 'a b' } })]);
    assert.deepEqual(ids, []);
    assert.match(
      [...sink.warnings].join(),
      new RegExp(`shop/orders is skipped: its annotation ${name} must`),
    );
  }
});

test('--all leaves out kube-system, and the Services that opt out', () => {
  const system = { namespace: 'kube-system' };
  const { ids, change } = start([
    ...ORDERS,
    makeService({ annotations: { 'muster/sync': 'false' } }),
    makeService(system),
    makeSlice('one', [makeEndpoint('b')], system),
  ]);
  assert.deepEqual(ids, []);
  assert.deepEqual(change(0, makeService({ ...system, annotations: { 'muster/sync': 'true' } })), [
    'put orders/b',
  ]);
});

test('among 20,000 pods, a change translates only its own Service', () => {
  const translated = new Set<string>();
  const listed = Array.from({ length: 200 }, (_, i) => `n${i}`).flatMap((namespace) => {
    const pods = Array.from({ length: 100 }, (_, i) => `${namespace}-${i}`);
    const port = {
      name: 'web',
      get port() {
        translated.add(namespace);
        return 80;
      },
    };
    return [
      makeService({ namespace, annotations: { 'muster/name': namespace } }),
      makeSlice(
        'one',
        pods.map((name) => makeEndpoint(name)),
        { namespace, ports: [port] },
      ),
      ...pods.map((name) => makePod(name)),
    ];
  });
  const { change, ids } = start(listed);
  assert.equal(ids.length, 20_000);
  translated.clear();
  assert.deepEqual(change(0, makePod('n7-1', '2'), makePod('n8-1'), makePod('other')), ['put n7/n7-1']);
  assert.deepEqual([...translated], ['n7']);
});

test('appProtocol gives the scheme', () => {
  const schemes = {
    HTTPS: 'https',
    'kubernetes.io/h2c': 'h2c',
    'kubernetes.io/ws': 'http',
    redis: 'redis',
    'example.com/own': 'tcp',
  };
  for (const [appProtocol, scheme] of Object.entries(schemes))
    assert.equal(chooseScheme({ appProtocol }), scheme);
});
