/** What holders and those who wait hear, when others interfere with a lock of the SDK or there are very many. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type Client, connect, type Lock } from '@muster/sdk';
import { atExit } from '../../support/at-exit.ts';
import { stressTest, stressTimeLimit } from '../../support/stress.ts';
import type { StartCluster, TestCluster } from './cluster.ts';

const LEADER = fileURLToPath(new URL('leader.child.ts', import.meta.url));
/** More than a member, or a gateway, takes subscriptions on a socket. */
const MANY = 270;

export function locksSuite(startCluster: StartCluster): void {
  let cluster: TestCluster;
  let muster: Client;
  let other: Client;

  before(async () => {
    cluster = await startCluster(1);
    [muster, other] = [connect({ endpoints: cluster.endpoints }), connect({ endpoints: cluster.endpoints })];
  });
  after(async () => {
    await Promise.all([muster?.close(), other?.close()]);
    await cluster?.close();
  });

  const keys = async (prefix: string) => (await muster.kv.list(prefix)).items.map(({ key }) => key);
  const lost = async ({ signal }: Lock) => {
    if (!signal.aborted) await once(signal, 'abort');
    assert.equal(signal.reason.code, 'LOCK_LOST');
  };

  test('a holder hears that its key was written without its lease, and a waiter moves on', async () => {
    const held = await muster.lock('rewritten');
    const [key] = await keys('rewritten/');
    const queue = other.watch({ prefix: 'rewritten/' });
    const waiting = other.lock('rewritten');
    for await (const change of queue) if (change.type === 'put' && change.entry.key !== key) break;
    await other.kv.put(key as string, 'a note');
    await lost(held);
    await (await waiting).release();
  });

  test('a leader of etcd whose key moved to another lease still excludes the SDK', async () => {
    await using campaigned = await other.leases.grant('60s');
    await using resumed = await other.leases.grant('60s');
    const key = `moved/${campaigned.id.replace(/^0+/, '')}`;
    // Proclaim writes the key like this after `ResumeElection` with a new session, or without a lease in its request.
    for (const lease of [campaigned, resumed]) await other.kv.put(key, 'the leader', { lease: lease.id });
    await assert.rejects(muster.lock('moved', { wait: 0 }), { code: 'LOCKED' });
    assert.equal((await muster.getHolder('moved'))?.value, 'the leader');
  });

  test('a holder hears that somebody took the lock from it', async () => {
    const [byKey, byLease] = await Promise.all([
      muster.lock('taken/1'),
      muster.lock('taken/2', { ttl: '3s' }),
    ]);
    await other.kv.delete((await keys('taken/1/'))[0] as string);
    const leaseId = (await other.getHolder('taken/2'))?.leaseId;
    await fetch(`${cluster.endpoints[0]}/v1/leases/${leaseId}`, { method: 'DELETE' });
    await Promise.all([lost(byKey), lost(byLease)]);
  });

  test('a holder is not overlooked among many keys that one transaction created with its key', async () => {
    await using lease = await other.leases.grant('60s');
    const inKey = lease.id.replace(/^0+/, '');
    const nested = (side: string) => Array.from({ length: 40 }, (_, i) => `tied/${side}${i}/${inKey}`);
    const all = [...nested('0'), `tied/${inKey}`, ...nested('z')];
    await other.kv.txn({ then: all.map((key) => ({ put: { key, value: key, lease: lease.id } })) });
    assert.equal((await muster.getHolder('tied'))?.value, `tied/${inKey}`);
    await assert.rejects(muster.lock('tied', { wait: 0 }), { code: 'LOCKED' });
    await other.kv.delete(`tied/${inKey}`);
    await (await muster.lock('tied', { wait: 0 })).release();
  });

  test('who waits too long is told who has it, and leaves nothing behind', async () => {
    await using held = await muster.lock('busy', { value: 'the holder' });
    const refused = (waiter: Promise<Lock>) =>
      waiter.then(
        () => assert.fail('got it'),
        (error) => error,
      );
    const late = [1, 2].map(() => refused(other.lock('busy', { wait: '200ms' })));
    const abort = new AbortController();
    const aborted = refused(other.lock('busy', { signal: abort.signal }));
    for (const { code, message } of await Promise.all(late)) {
      assert.equal(code, 'LOCKED');
      assert.match(message, /^the lock busy is taken, by the holder: .*200 ms/);
    }
    abort.abort();
    assert.equal((await aborted).code, 'ABORTED');
    assert.equal(held.signal.aborted, false);
    // A name below is another lock.
    await muster.lock('busy/below', { wait: 0 }, () => {});
    await held.release();
    await other.lock('busy', { wait: '5s' }, () => {});
    assert.deepEqual(await keys('busy'), []);
  });

  test('who follows the holders of a lock asks only when there is another one, whatever names are below', async () => {
    let asked = 0;
    const onRequest = (message: unknown) => {
      if (
        (message as { request: { path: string } }).request.path.includes(
          'prefix=quiet%2F&sort=create&order=asc',
        )
      )
        asked++;
    };
    subscribe('undici:request:create', onRequest);
    await using _below = await muster.lock('quiet/below');
    const holders = other.getHolder('quiet')[Symbol.asyncIterator]();
    assert.equal((await holders.next()).value, null);
    const next = holders.next();
    for (let i = 0; i < 20; i++) await muster.kv.put('noise', i);
    await using lock = await muster.lock('quiet');
    assert.equal((await next).value?.fence, lock.fence);
    unsubscribe('undici:request:create', onRequest);
    assert.equal(asked, 2);
  });

  test('one instance of a service leads the others under the name by which Go finds them', async () => {
    // etcd's endpoint manager for Go writes such keys.
    await using lease = await muster.leases.grant('60s');
    for (const port of [9000, 9001])
      await muster.kv.put('quotes/c0ffee', `{"Op":0,"Addr":"10.0.0.7:${port}","Metadata":null}`, { lease });
    assert.equal((await other.kv.get('quotes/c0ffee'))?.version, 2);
    assert.equal(await other.getHolder('quotes'), null);
    const fence = await muster.leader('quotes', ({ fence }) => fence);
    assert.ok(Number(fence) > 0);
  });

  stressTest('one process can have, and wait for, more locks than a socket has watches', async () => {
    const names = Array.from({ length: MANY }, (_, i) => `many/${i}`);
    const held = await Promise.all(names.map((name) => muster.lock(name, { ttl: '60s' })));
    const waiters = names.map((name) => other.lock(name, { ttl: '60s' }, () => name));
    for (;;) if ((await muster.kv.list('many/', { pageSize: 1000 })).items.length === 2 * MANY) break;
    await Promise.all(held.map((lock) => lock.release()));
    assert.deepEqual(await Promise.all(waiters), names);
  });

  const next = {
    leader: () => muster.leader('stopped/leader', () => performance.now()),
    lock: () => muster.lock('stopped/lock', () => performance.now()),
    semaphore: () => muster.semaphore('stopped/semaphore', { places: 1 }, () => performance.now()),
  };
  const start = (holder: string) => {
    const env = { ...process.env, MUSTER_ENDPOINTS: cluster.endpoints.join() };
    const line = [LEADER, holder, `stopped/${holder}`];
    const child = spawn(process.execPath, line, { env, stdio: ['ignore', 'pipe', 'inherit'] });
    child.once(
      'exit',
      atExit(() => child.kill('SIGKILL')),
    );
    return child;
  };
  for (const [holder, take] of Object.entries(next)) {
    test(`a program with a ${holder} that is told to stop makes room at once`, async () => {
      const child = start(holder);
      const closed = once(child, 'close');
      let said = '';
      child.stdout.on('data', (chunk) => (said += chunk));
      await once(child.stdout, 'data');
      const taken = take();
      const toldAt = performance.now();
      child.kill('SIGTERM');
      // Its ttl is 15 s.
      stressTimeLimit(((await taken) as number) - toldAt, 5_000);
      await closed;
      assert.equal(child.signalCode, 'SIGTERM');
      assert.match(said, /^the lock stopped\/\w+ was released: this process was told to stop$/m);
    });
  }
  test('a leader that ignores its signal delays the end of its process once', async () => {
    const child = start('stubborn');
    await once(child.stdout, 'data');
    const toldAt = performance.now();
    child.kill('SIGTERM');
    await once(child, 'exit');
    const tookMs = performance.now() - toldAt;
    assert.ok(tookMs >= 3_000, `took ${tookMs} ms`);
    stressTimeLimit(tookMs, 6_000);
  });
}
