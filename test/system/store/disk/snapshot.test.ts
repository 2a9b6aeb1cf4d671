import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { Prng, utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import type { TableRow } from '@muster/kv';
import { TABLES } from '@muster/kv/storage';
import { called } from '../../../../packages/disk/src/fs/fs.ts';
import {
  type Fs,
  type LmdbEngine,
  nodeFs,
  openEngine,
  openSnapshotStore,
  SnapshotDamaged,
} from '../../../../packages/disk/src/index.ts';
import type { DiskSnapshotStore } from '../../../../packages/disk/src/snapshot/snapshot-store.ts';
import { canLimitFiles, limitFiles } from '../../../../packages/disk/src/testing/limit-files.ts';

type Site = { readonly root: string; readonly engine: LmdbEngine; readonly store: DiskSnapshotStore };

async function site(fs?: Fs): Promise<Site & { readonly close: () => Promise<void> }> {
  const root = mkdtempSync(`${tmpdir()}/muster-snap-`);
  const engine = openEngine(`${root}/kv`);
  const store = await openSnapshotStore(`${root}/snap`, engine, fs ? { fs } : {});
  const close = async (): Promise<void> => {
    await engine.close();
    rmSync(root, { recursive: true });
  };
  return { root, engine, store, close };
}

const create = (store: DiskSnapshotStore): Promise<{ name: string; raftMeta: Uint8Array }> =>
  new Promise((resolve, reject) =>
    store.create((error, snapshot) => (error ? reject(error) : resolve(snapshot))),
  );
const install = (store: DiskSnapshotStore, name: string): Promise<void> =>
  new Promise((resolve, reject) => store.install(name, (error) => (error ? reject(error) : resolve())));
const flush = (engine: LmdbEngine): Promise<void> =>
  new Promise((resolve, reject) => engine.flush((error) => (error ? reject(error) : resolve())));
const content = (engine: LmdbEngine): TableRow[][] => TABLES.map((table) => [...engine.iterate(table)]);

function fill(engine: LmdbEngine, seed: number, tag: number): void {
  const prng = new Prng(seed);
  for (let i = 0; i < 3000; i++) {
    const key = new Uint8Array(prng.chance(0.02) ? prng.int(1901, 6000) : prng.int(1, 30)).fill(
      prng.int(97, 122),
    );
    engine.put(
      prng.pick(TABLES),
      key,
      new Uint8Array(prng.int(0, prng.chance(0.01) ? 300_000 : 100)).fill(i),
    );
  }
  engine.put('meta', utf8('raft'), utf8(`at ${tag}`));
  engine.commit(tag);
}

async function send(
  from: DiskSnapshotStore,
  to: DiskSnapshotStore,
  name: string,
  chunk: number,
): Promise<void> {
  const reader = await from.openRead(name);
  const writer = await to.receive(name, reader.size);
  for (let bytes = await reader.read(chunk); bytes.length > 0; bytes = await reader.read(chunk))
    await writer.write(bytes);
  await writer.finish();
  await reader.close();
}

test('a snapshot made here, sent and installed there gives the same state, which stays after a restart', async () => {
  const [a, b] = [await site(), await site()];
  fill(a.engine, 1, 42);
  fill(b.engine, 2, 7);
  const { name, raftMeta } = await create(a.store);
  assert.equal(Buffer.from(raftMeta).toString(), 'at 42');
  await send(a.store, b.store, name, 10_007);
  await install(b.store, name);
  assert.equal(b.engine.flushedIndex, 42);
  assert.deepEqual(content(b.engine), content(a.engine));
  b.engine.put('keys', utf8('after'), utf8('1'));
  b.engine.commit(43);
  await flush(b.engine);
  await b.engine.close();
  const again = openEngine(`${b.root}/kv`);
  assert.equal(again.flushedIndex, 43);
  assert.equal(Buffer.from(again.get('keys', utf8('after')) as Uint8Array).toString(), '1');
  assert.deepEqual(readdirSync(`${b.root}/kv`).sort(), ['data.mdb', 'data.mdb-lock']);
  await again.close();
  rmSync(b.root, { recursive: true });
  await a.close();
});

test('a snapshot stands at one commit, however many follow while it is made', async () => {
  const { engine, store, close } = await site();
  fill(engine, 3, 10);
  await flush(engine);
  const expected = content(engine);
  const made = create(store);
  const other = await site();
  let tag = 10;
  let finished = false;
  void made.then(() => {
    finished = true;
  });
  // The snapshot may stand at any of these commits; each replaces one key by its tag.
  while (!finished) {
    engine.put('keys', utf8('~moving'), utf8(String(++tag)));
    engine.put('meta', utf8('raft'), utf8(String(tag)));
    engine.commit(tag);
    await new Promise((resolve) => setImmediate(resolve));
  }
  const { name, raftMeta } = await made;
  await send(store, other.store, name, 1 << 20);
  await install(other.store, name);
  const moving = other.engine.get('keys', utf8('~moving'));
  const at = other.engine.flushedIndex;
  assert.ok(at >= 10);
  if (at > 10) {
    assert.equal(Buffer.from(moving as Uint8Array).toString(), String(at));
    assert.equal(Buffer.from(raftMeta).toString(), String(at));
  } else assert.equal(moving, undefined);
  other.engine.delete('keys', utf8('~moving'));
  other.engine.put('meta', utf8('raft'), utf8('at 10'));
  assert.deepEqual(content(other.engine), expected);
  await other.close();
  await close();
});

test('a damaged snapshot is refused wherever it is damaged, and the state stays', async (t) => {
  expectMarks(
    t,
    'disk: snapshot-cannot-be-installed',
    'disk: snapshot-damaged',
    'disk: received-snapshot-is-not-whole',
  );
  const [a, b] = [await site(), await site()];
  fill(a.engine, 4, 42);
  fill(b.engine, 5, 7);
  const before = content(b.engine);
  const { name } = await create(a.store);
  const whole = readFileSync(a.store.path(name));
  const prng = new Prng(9);
  for (let round = 0; round < 25; round++) {
    const hurt = Buffer.from(whole);
    const at = prng.int(0, hurt.length - 1);
    hurt[at] = (hurt[at] as number) ^ (1 << prng.int(0, 7));
    const cut = round % 5 === 0 ? hurt.subarray(0, at) : hurt;
    writeFileSync(b.store.path(name), cut);
    await assert.rejects(install(b.store, name), SnapshotDamaged, `byte ${at}`);
    const writer = await b.store.receive('0.snap', cut.length);
    await assert.rejects(async () => {
      for (let i = 0; i < cut.length; i += 65536) await writer.write(cut.subarray(i, i + 65536));
      await writer.finish();
    }, SnapshotDamaged);
    await writer.abort();
  }
  assert.deepEqual(content(b.engine), before);
  assert.deepEqual(readdirSync(`${b.root}/snap`), [name]);
  assert.deepEqual(readdirSync(`${b.root}/kv`).sort(), ['data.mdb', 'data.mdb-lock']);
  await a.close();
  await b.close();
});

test('prune keeps later snapshots and what is being sent', async (t) => {
  expectMarks(t, 'disk: snapshot-being-read-is-kept');
  const { engine, store, root, close } = await site();
  for (let tag = 1; tag <= 8; tag++) {
    engine.put('keys', utf8('k'), utf8(String(tag)));
    engine.commit(tag);
    await create(store);
  }
  const first = readdirSync(`${root}/snap`).sort()[0] as string;
  const reader = await store.openRead(first);
  const tags = () =>
    readdirSync(`${root}/snap`)
      .map((name) => Number.parseInt(name, 10))
      .sort();
  store.prune(first.replace('1', '6'));
  await create(store);
  assert.deepEqual(tags(), [1, 7, 8]);
  assert.ok((await reader.read(100)).length > 0);
  await reader.close();
  await store.clear();
  assert.deepEqual(tags(), []);
  await close();
});

test('a snapshot that would fill the disk is refused before a byte of it is written', async (t) => {
  const { engine, store, root, close } = await site();
  const bytes = 2 ** 52;
  const refusal = { code: 'ENOSPC', message: /^make room for a snapshot in .*snap: the disk is full/ };
  await assert.rejects(store.receive('1.snap', bytes), refusal);
  t.mock.method(engine, 'size', () => ({ total: bytes, inUse: bytes }));
  await assert.rejects(create(store), refusal);
  assert.deepEqual(readdirSync(`${root}/snap`), []);
  await close();
});

test('a failure while installing, at any step, leaves the old state or the new one in place', async (t) => {
  expectMarks(t, 'disk: putting-a-file-in-place-failed');
  const a = await site();
  fill(a.engine, 6, 42);
  const { name } = await create(a.store);
  const snapshot = readFileSync(a.store.path(name));
  for (const step of ['rename', 'remove', 'syncDirectory'] as const) {
    let armed = false;
    const fs: Fs = new Proxy(nodeFs, {
      get(target, property) {
        const method = (target as unknown as Record<PropertyKey, unknown>)[property] as (
          ...args: unknown[]
        ) => void;
        if (property !== step) return method.bind(target);
        return (...args: unknown[]) => {
          const done = args.at(-1) as (error?: Error) => void;
          if (armed && String(args[0]).includes('/kv')) setImmediate(() => done(new Error('told to fail')));
          else method.apply(target, args);
        };
      },
    });
    const b = await site(fs);
    fill(b.engine, 7, 7);
    const before = content(b.engine);
    writeFileSync(b.store.path(name), snapshot);
    armed = true;
    await assert.rejects(install(b.store, name), /told to fail/);
    armed = false;
    const expected = b.engine.flushedIndex === 42 ? content(a.engine) : before;
    assert.deepEqual(content(b.engine), expected, step);
    b.engine.put('keys', utf8('goes on'), utf8('1'));
    b.engine.commit(100);
    await flush(b.engine);
    await b.close();
  }
  await a.close();
});

test('a snapshot that cannot get its name leaves nothing behind', async () => {
  const rename: Fs['rename'] = (_from, _to, done) => setImmediate(() => done(new Error('no space')));
  const fs: Fs = new Proxy(nodeFs, {
    get: (target, name: keyof Fs) => (name === 'rename' ? rename : target[name].bind(target)),
  });
  const { root, store, close } = await site(fs);
  await assert.rejects(create(store), /no space/);
  assert.deepEqual(readdirSync(`${root}/snap`), []);
  await close();
});

test('leftovers of an interrupted making are removed at the next start', async (t) => {
  expectMarks(t, 'disk: leftover-snapshot-removed');
  const { root, engine, store, close } = await site();
  const writer = await store.receive('5.snap', 100);
  assert.equal(readdirSync(`${root}/snap`).length, 1);
  await openSnapshotStore(`${root}/snap`, engine);
  assert.deepEqual(readdirSync(`${root}/snap`), []);
  await writer.abort();
  await close();
});

test('nobody sees the new state before the one who asked is told of it', async () => {
  const here = await site();
  fill(here.engine, 21, 7);
  const { name } = await create(here.store);
  fill(here.engine, 22, 8);
  await flush(here.engine);
  let told = false;
  let seenUntold = false;
  const installed = new Promise<void>((resolve, reject) =>
    here.store.install(name, (error) => {
      told = true;
      if (error) reject(error);
      else resolve();
    }),
  );
  while (!told) {
    await new Promise((resolve) => setImmediate(resolve));
    const at = Buffer.from(here.engine.get('meta', utf8('raft')) as Uint8Array).toString();
    if (at === 'at 7' && !told) seenUntold = true;
  }
  await installed;
  assert.equal(seenUntold, false);
  await here.close();
});

for (const what of ['a defragmented file', 'an installed file'] as const) {
  test(`if ${what} cannot be opened, later writes go to a file that the next start finds`, async (t) => {
    const root = mkdtempSync(`${tmpdir()}/muster-snap-`);
    t.after(() => rmSync(root, { recursive: true }));
    const engine = openEngine(`${root}/kv`);
    const holds = t.mock.method(engine.store, 'hold').mock;
    Object.defineProperty(engine, 'fileOptions', {
      get: () => {
        if (holds.callCount() > 0) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
        return {};
      },
    });
    const store = await openSnapshotStore(`${root}/snap`, engine);
    fill(engine, 31, 7);
    const { name } = await create(store);
    if (what === 'a defragmented file') await assert.rejects(store.defragment(), /no space left/);
    else await assert.rejects(install(store, name), { retryable: true });
    engine.put('keys', utf8('late'), utf8('1'));
    engine.commit(8);
    await flush(engine);
    await engine.close();
    const left = readdirSync(`${root}/kv`).sort();
    const again = openEngine(`${root}/kv`);
    const tag = again.flushedIndex;
    await again.close();
    assert.equal(tag, 8);
    assert.deepEqual(left, ['data.mdb', 'data.mdb-lock']);
  });
}

test('a snapshot for which there is no room is installed once there is', {
  skip: !canLimitFiles,
}, async () => {
  const [a, b] = [await site(), await site()];
  fill(a.engine, 1, 42);
  fill(b.engine, 2, 7);
  const { name } = await create(a.store);
  await send(a.store, b.store, name, 100_000);
  const before = content(b.engine);
  limitFiles(100_000);
  try {
    for (let i = 0; i < 3; i++) {
      await assert.rejects(install(b.store, name), (error: Error & { retryable?: boolean }) => {
        assert.match(error.message, /^cannot install snapshot .*make room/);
        return error.retryable === true;
      });
    }
    assert.deepEqual(content(b.engine), before);
  } finally {
    limitFiles('unlimited');
  }
  await install(b.store, name);
  assert.deepEqual(content(b.engine), content(a.engine));
  await Promise.all([a.close(), b.close()]);
});

test('without descriptors for a new data file the old one is not replaced', async () => {
  let missing = false;
  const none: Fs = new Proxy(nodeFs, {
    get(target, property) {
      const method = (target as unknown as Record<PropertyKey, unknown>)[property] as (
        ...args: unknown[]
      ) => void;
      return (...args: unknown[]) => {
        const isWanted = property === 'open' && String(args[0]).endsWith('data.mdb');
        if (!missing || !isWanted) return method.apply(target, args);
        const done = args.at(-1) as (error: Error) => void;
        setImmediate(() => done(Object.assign(new Error('too many open files'), { code: 'EMFILE' })));
      };
    },
  });
  const { engine, store, close } = await site(none);
  fill(engine, 1, 42);
  const { name } = await create(store);
  missing = true;
  await assert.rejects(store.defragment(), /too many open files/);
  await assert.rejects(
    install(store, name),
    (error: Error & { retryable?: boolean }) => error.retryable === true,
  );
  engine.put('keys', utf8('after'), utf8('1'));
  engine.commit(43);
  await flush(engine);
  missing = false;
  await store.defragment();
  await install(store, name);
  assert.equal(engine.flushedIndex, 42);
  await close();
});

test('defragmentations that wait together run once, so that a flood of them does not hold up a snapshot', async (t) => {
  const { engine, store, close } = await site();
  fill(engine, 1, 42);
  const held = t.mock.method(engine.store, 'hold').mock;
  const flood = Array.from({ length: 20 }, () => store.defragment());
  await create(store);
  await Promise.all(flood);
  assert.equal(held.callCount(), 1);
  await store.defragment();
  assert.equal(held.callCount(), 2);
  await close();
});

test('a defragmented file has a list of free pages before it is written to', async (t) => {
  const { engine, store, close } = await site();
  t.after(close);
  fill(engine, 1, 42);
  await called((done) => engine.flush(done));
  await store.defragment();
  engine.store.environment.root.resetReadTxn();
  const { free } = engine.store.environment.root.getStats() as {
    readonly free: { readonly entryCount: number };
  };
  assert.ok(free.entryCount > 0);
});

test('a snapshot whose new data file could not be opened is closed again, and can be pruned', async (t) => {
  const a = await site();
  t.after(a.close);
  fill(a.engine, 1, 42);
  const { name } = await create(a.store);
  Object.defineProperty(a.engine, 'fileOptions', {
    get: () => {
      throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
    },
  });
  await assert.rejects(install(a.store, name), { retryable: true });
  await a.store.clear();
  assert.deepEqual(readdirSync(`${a.root}/snap`), []);
});

test('snapshots are made and received after somebody has removed their empty directory', async () => {
  const [a, b] = [await site(), await site()];
  fill(a.engine, 1, 42);
  for (const { root } of [a, b]) rmSync(`${root}/snap`, { recursive: true });
  const { name } = await create(a.store);
  await send(a.store, b.store, name, 10_007);
  await a.close();
  await b.close();
});
