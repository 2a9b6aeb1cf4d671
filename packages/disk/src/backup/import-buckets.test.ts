import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { utf8, utf8Text } from '@muster/base';
import { StateMachine } from '@muster/kv';
import { etcdKeyValue } from '@muster/kv/storage';
import { MemoryEngine } from '@muster/kv/testing';
import { etcdBuckets } from './export-buckets.ts';
import { LeaseSchema } from './gen/backend_pb.js';
import { BackendDamaged, BackendImport } from './import-buckets.ts';

const u64 = (value: bigint): Uint8Array => {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, value);
  return bytes;
};

test('a revision of authentication beyond 2^53 is damage', () => {
  const into = new BackendImport(new MemoryEngine());
  into.add('auth', utf8('authRevision'), u64(0xff00_0000_0000_0001n));
  assert.throws(() => into.finish({ members: [] }), BackendDamaged);
});

test('a revision at which writes would soon come to an end is damage, added ones included', () => {
  const at = (main: bigint, bumpRevision: number): void => {
    const into = new BackendImport(new MemoryEngine());
    const key = Uint8Array.of(...u64(main), 0x5f, ...u64(0n));
    const kv = { key: utf8('k'), value: utf8('v'), createRevision: 2, version: 1, lease: 0n };
    into.add('key', key, etcdKeyValue({ ...kv, modRevision: Number(main) }, false));
    into.finish({ members: [], bumpRevision });
  };
  at(2n ** 52n, 0);
  assert.throws(() => at(2n ** 52n, 1), BackendDamaged);
  assert.throws(() => at(2n ** 53n - 1n, 1000), BackendDamaged);
});

test('keys of leases that are gone are attached to nothing, and stay', () => {
  const engine = new MemoryEngine();
  const into = new BackendImport(engine);
  const names: string[] = [];
  for (let main = 2n; main < 2504n; main++) {
    const name = `k${String(main).padStart(5, '0')}`;
    names.push(name);
    // Of three leases in turn only the second is there.
    const kv = { key: utf8(name), value: utf8('v'), createRevision: Number(main), version: 1 };
    const key = Uint8Array.of(...u64(main), 0x5f, ...u64(0n));
    const lease = (main % 3n) + 5n;
    into.add('key', key, etcdKeyValue({ ...kv, modRevision: Number(main), lease }, false));
  }
  into.add('lease', u64(6n), toBinary(LeaseSchema, create(LeaseSchema, { id: 6n, ttl: 60n })));
  into.finish({ members: [] });
  const attached = [...engine.iterate('leaseKeys')].map(([key]) => utf8Text(key.subarray(8)));
  assert.deepEqual(
    attached,
    names.filter((_, i) => (i + 2) % 3 === 1),
  );
  assert.equal([...engine.iterate('keys')].length, names.length);
});

test('what is restored has no epoch yet, and nothing in common with the store that it is a backup of', () => {
  const member = (id: bigint) => ({ id, name: '', peerUrls: [], clientUrls: [], isLearner: false });
  const restored = (...ids: bigint[]): StateMachine => {
    const engine = new MemoryEngine();
    new BackendImport(engine).finish({ members: ids.map(member) });
    return new StateMachine(engine, { minLeaseTtlSeconds: 1 });
  };
  const [one, two] = [restored(1n, 2n), restored(2n, 1n)];
  assert.equal(one.epoch, undefined);
  assert.equal(one.epochs.length, 1);
  assert.deepEqual(one.epochs, two.epochs, 'its members know each other, in whatever order they were named');
  one.apply({ type: 'storeEpoch', epoch: 5n });
  assert.deepEqual([one.epoch, one.epochs], ['0000000000000005', [5n, ...two.epochs]]);
});

test('members restored from different backups do not know each other, at the same revision neither', () => {
  const restored = (bucket: string, value: string): readonly bigint[] => {
    const engine = new MemoryEngine();
    const into = new BackendImport(engine);
    const kv = { key: utf8('k'), createRevision: 2, modRevision: 2, version: 1, lease: 0n };
    const key = Uint8Array.of(...u64(2n), 0x5f, ...u64(0n));
    into.add('key', key, etcdKeyValue({ ...kv, value: utf8(bucket === 'key' ? value : 'v') }, false));
    if (bucket === 'meta') into.add('meta', utf8('consistent_index'), utf8(value));
    into.finish({ members: [] });
    return new StateMachine(engine, { minLeaseTtlSeconds: 1 }).epochs;
  };
  assert.notDeepEqual(restored('key', 'monday'), restored('key', 'tuesday'));
  assert.deepEqual(
    restored('meta', '1'),
    restored('meta', '2'),
    'what the member was that wrote it counts for nothing',
  );
});

test('a counter that the next write would take beyond 2^53 is damage, since that write would end every member', () => {
  const imported = (bucket: string, key: Uint8Array, value: Uint8Array) => () => {
    const into = new BackendImport(new MemoryEngine());
    into.add(bucket, key, value);
    into.finish({ members: [] });
  };
  const kv = { key: utf8('k'), value: utf8('v'), createRevision: 2, modRevision: 2, lease: 0n };
  const record = etcdKeyValue({ ...kv, version: Number.MAX_SAFE_INTEGER }, false);
  assert.throws(imported('key', Uint8Array.of(...u64(2n), 0x5f, ...u64(0n)), record), BackendDamaged);
  assert.throws(imported('auth', utf8('authRevision'), u64(2n ** 53n - 1n)), BackendDamaged);
});

test('a role whose name begins with a byte order mark does not become the role without it', () => {
  const [from, to] = [new MemoryEngine(), new MemoryEngine()];
  const machine = new StateMachine(from, { minLeaseTtlSeconds: 1 });
  machine.apply({ type: 'userAdd', name: 'ann', hashedPassword: '', noPassword: true });
  machine.apply({ type: 'roleAdd', name: '\ufeffroot' });
  machine.apply({ type: 'userGrantRole', user: 'ann', role: '\ufeffroot' });
  const stamp = { index: 3, term: 1, voters: [], learners: [], clusterVersion: '', storageVersion: '' };
  const into = new BackendImport(to);
  for (const { name, entries } of etcdBuckets(from, stamp))
    for (const entry of entries) into.add(name, ...entry);
  into.finish({ members: [] });
  assert.deepEqual(new StateMachine(to, { minLeaseTtlSeconds: 1 }).auth.user('ann')?.roles, ['\ufeffroot']);
});
