import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceEvent, Instance as WireInstance } from '@muster/contract';
import { instance, setup } from '../../test/view-harness.ts';
import { MusterError } from '../core/errors.ts';
import type { Tokens } from '../transport/tokens.ts';
import type { Stale } from './service-view.ts';

const put =
  (id: string, status: WireInstance['status'] = 'up') =>
  (rev: number): ServiceEvent => ({
    type: 'put',
    instance: instance(id, rev, status),
  });
const gone =
  (id: string) =>
  (rev: number): ServiceEvent => ({ type: 'delete', service: 'orders', id, modRevision: rev });

test('a view shows the snapshot, then every change, and says what changed', async () => {
  const setupView = setup();
  const { view, diffs, begin, event } = setupView;
  assert.notEqual(view.stale, false);
  begin(['a', 'b']);
  await view.loaded();
  assert.equal(view.stale, false);
  assert.deepEqual(setupView.ids, ['a', 'b']);
  event(put('c'));
  event(put('a', 'draining'));
  event(gone('a'));
  event(gone('b'));
  assert.deepEqual(setupView.ids, ['c']);
  assert.deepEqual(
    diffs[1]?.added.map(({ id }) => id),
    ['c'],
  );
  assert.deepEqual(
    diffs[2]?.changed.map(({ before, after }) => [before.status, after.status]),
    [['up', 'draining']],
  );
  assert.deepEqual(
    diffs.slice(3).map(({ removed }) => removed[0]?.reason),
    ['deregistered', 'expired'],
  );
});

test('an instance whose drain was merged with its removal has not expired', () => {
  const { diffs, begin, event } = setup();
  begin(['a']);
  event((rev) => ({ ...gone('a')(rev), prev: instance('a', rev - 1, 'draining') }));
  assert.equal(diffs.at(-1)?.removed[0]?.reason, 'deregistered');
});

test('a view acknowledges a change at once, and a burst after a pause in which the server merges', () => {
  const { transport, clock, begin, event } = setup();
  const acked = () => transport.socket.sent.findLast((frame) => frame.t === 'ack')?.rev;
  begin([]);
  event(put('a'));
  clock.advance(0);
  assert.equal(acked(), 11);
  const events = [...'bcdefghi'].map((id) => put(id)(20));
  transport.socket.say({ t: 'ev', id: transport.socket.subs[0]?.id ?? '', rev: 20, events });
  clock.advance(99);
  assert.equal(acked(), 11);
  clock.advance(1);
  assert.deepEqual([acked(), transport.socket.subs[0]?.coalesce], [20, 'key']);
});

test('a permanent instance that is deleted has not expired', () => {
  const { diffs, begin, event } = setup();
  begin([]);
  event((rev) => ({ type: 'put', instance: { ...instance('db', rev, 'up'), permanent: true } }));
  event(gone('db'));
  assert.equal(diffs.at(-1)?.removed[0]?.reason, 'deregistered');
});

test('a refused login ends a view that waits for its first answer, and no other', async () => {
  const refusal = new MusterError('AUTH_FAILED', 'wrong password', { status: 401 });
  let isRight = true;
  const login: Tokens = {
    token: async () => {
      if (isRight) return 'token';
      throw refusal;
    },
    refused: () => true,
  };
  const known = setup(login);
  known.begin(['a']);
  await known.view.loaded();
  isRight = false;
  known.transport.socket.lose();
  known.clock.advance(1000);
  const refused = setup(login);
  for (const { transport } of [known, refused]) transport.socket.open();
  await assert.rejects(refused.view.loaded(), refusal);
  assert.deepEqual(known.ids, ['a']);
  isRight = true;
  known.clock.advance(1000);
  known.begin(['a', 'b']);
  assert.deepEqual(known.ids, ['a', 'b']);
});

test('a view whose permission is taken away keeps what it knows, and goes on when it is given back', async () => {
  const known = setup();
  const { view, transport, clock } = known;
  known.begin(['a']);
  await view.loaded();
  const problem = { type: '', title: 'denied', status: 403, code: 'PERMISSION_DENIED', grpcCode: 7 };
  const end = () => {
    const { id } = transport.socket.subs.at(-1) as { id: string };
    transport.socket.say({ t: 'end', id, problem: { ...problem, retryable: false } });
  };
  end();
  assert.ok(view.stale);
  assert.equal(view.stale.cause, 'denied');
  assert.deepEqual(known.ids, ['a']);
  clock.advance(1000);
  end();
  clock.advance(1000);
  assert.equal(transport.socket.subs.length, 3);
  known.snapshot(['a', 'b']);
  assert.deepEqual(known.ids, ['a', 'b']);
  assert.equal(view.stale, false);
});

test('without a connection a view keeps what it knows and says since when and why it may be stale', () => {
  const setupView = setup();
  const { view, transport, clock, begin } = setupView;
  begin(['a']);
  clock.advance(5_000);
  transport.socket.lose();
  assert.deepEqual(setupView.ids, ['a']);
  assert(view.stale && view.stale.since.getTime() === clock.wallMs() && view.stale.cause.includes('1006'));
  const { since } = view.stale;
  clock.advance(5_000);
  const later: Stale = setupView.view.stale;
  assert.deepEqual(
    later === false ? undefined : later.since,
    since,
    'since it was lost, whatever was tried in between',
  );
  transport.socket.welcome();
  transport.socket.say({ t: 'subd', id: transport.socket.subs[0]?.id ?? '', mode: 'resume', rev: 10 });
  assert.equal(view.stale, false);
});

test('after a reconnect a view is stale until what it missed has come', () => {
  const { view, transport, clock, begin, event, diffs } = setup();
  const staleness: boolean[] = [];
  const again = (newest: number) => {
    transport.socket.lose();
    clock.advance(1_000);
    transport.socket.welcome('e1', newest);
    const id = transport.socket.subs.at(-1)?.id ?? '';
    transport.socket.say({ t: 'subd', id, mode: 'resume', rev: view.revision, newest });
    return id;
  };
  begin(['a']);
  view.on('stale', (stale) => staleness.push(stale !== false));
  again(12);
  event(put('b'));
  assert.notEqual(view.stale, false, 'one of two revisions has come');
  event(put('c'));
  assert.equal(view.stale, false);
  assert.equal(diffs.length, 3);
  // If no missed revision concerns the service, the member says so with a bookmark.
  const id = again(20);
  assert.notEqual(view.stale, false);
  transport.socket.say({ t: 'bm', id, rev: 20 });
  assert.equal(view.stale, false);
  assert.deepEqual(staleness, [true, false, true, false]);
});

test('a view that subscribes again on the same socket is stale until what it missed has come, too', () => {
  const { view, transport, clock, begin } = setup();
  begin(['a']);
  transport.socket.say({ t: 'end', id: transport.socket.subs[0]?.id ?? '' });
  clock.advance(5_000);
  const id = transport.socket.subs[1]?.id ?? '';
  transport.socket.say({ t: 'subd', id, mode: 'resume', rev: 10, newest: 20 });
  assert.notEqual(view.stale, false);
  transport.socket.say({ t: 'bm', id, rev: 20 });
  assert.equal(view.stale, false);
});

test('a view that has to be compared with the whole is stale until then', () => {
  const { view, transport, begin } = setup();
  begin(['a']);
  const id = transport.socket.subs[0]?.id ?? '';
  transport.socket.say({ t: 'gap', id, reason: 'compacted', from: 'e1.10', to: 90 });
  assert(view.stale !== false && view.stale.cause.includes('history'));
  transport.socket.say({ t: 'snap', id, rev: 90, items: [], more: false, replace: true });
  assert.equal(view.stale, false);
});

test('a view lists what the registry says, also when a whole service expires at once', () => {
  const setupView = setup();
  const { begin, event, diffs } = setupView;
  begin(['a', 'b', 'c', 'd', 'e']);
  event(put('d', 'draining'));
  event(
    gone('a'),
    gone('b'),
    gone('c'),
    gone('d'),
    (rev) => ({ ...gone('e')(rev), filtered: true }) as ServiceEvent,
  );
  assert.deepEqual(setupView.ids, []);
  assert.deepEqual(
    diffs.at(-1)?.removed.map(({ reason }) => reason),
    ['expired', 'expired', 'expired', 'deregistered', 'filtered'],
  );
});

test('a store that was replaced is news only where somebody is gone or different', () => {
  const { transport, view, diffs, begin, clock } = setup();
  begin(['a', 'b']);
  diffs.length = 0;
  transport.socket.lose();
  clock.advance(1000);
  transport.socket.welcome('e2', 3);
  const id = transport.socket.subs.at(-1)?.id ?? '';
  transport.socket.say({ t: 'subd', id, mode: 'snapshot', rev: 3 });
  transport.socket.say({ t: 'gap', id, reason: 'epoch', from: 'e1.10', to: 0 });
  transport.socket.say({ t: 'snap', id, rev: 3, items: [instance('a', 2)], more: false, replace: true });
  assert.deepEqual(
    diffs.map(({ added, changed, removed }) => [
      added.length,
      changed.length,
      removed.map((r) => r.instance.id),
    ]),
    [[0, 0, ['b']]],
  );
  assert.deepEqual(
    view.instances.map((each) => [each.id, each.modRevision]),
    [['a', 2]],
  );
  assert.equal(view.stale, false);
});

test('those to call are up, and all are there to be seen', () => {
  const { begin, event, view } = setup();
  begin(['a', 'b']);
  event((rev) => ({ type: 'put', instance: instance('a', rev, 'draining') }));
  assert.deepEqual(
    view.instances.map(({ id }) => id),
    ['b'],
  );
  assert.deepEqual(
    view.all.map(({ id, status }) => `${id} ${status}`),
    ['a draining', 'b up'],
  );
});

test('a view reports the changes of a snapshot before it reports that it is current', () => {
  const { view, begin } = setup();
  const heard: unknown[] = [];
  view.on('change', () => heard.push(['change', view.stale]));
  view.on('stale', (stale) => heard.push(['stale', stale]));
  begin(['a']);
  assert.deepEqual(heard.slice(-2), [
    ['change', false],
    ['stale', false],
  ]);
});

test("a version that was rolled back leaves the instances to call, in a page's view too", () => {
  const setupView = setup();
  const { view, diffs, begin, event, transport } = setupView;
  const putVersion =
    (id: string, version: string) =>
    (rev: number): ServiceEvent => ({
      type: 'put',
      instance: { ...instance(id, rev), version, url: `http://${id}` },
    });
  const route = (weight: number) => {
    const to = [{ weight: 100 - weight }, { version: '2', weight }];
    const services = [{ service: 'orders', routes: [{ to }], lanes: [] }];
    transport.socket.say({ t: 'routing', id: transport.socket.subs.at(-1)?.id ?? '', services });
  };
  begin([]);
  event(putVersion('old', '1'), putVersion('new', '2'));
  route(5);
  assert.deepEqual([setupView.ids, diffs.length], [['new', 'old'], 1]);
  route(0);
  assert.deepEqual([setupView.ids, diffs.length], [['old'], 2]);
  assert.equal(view.all.length, 2);
});
