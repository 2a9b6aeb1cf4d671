/**
 * Records events on three simulated members, which are killed, stalled and compacted meanwhile. In the end every member's
 * pages, and what a follower has read, must equal the events that the store's own history implies.
 */
import assert from 'node:assert/strict';
import { Prng, sleep, utf8, utf8Text } from '@muster/base';
import { KvError, type RegistryEvent } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, Event } from '@muster/kv';
import { login, withUsers } from '../../member/test/auth-harness.ts';
import { SimCluster, type SimMember } from '../../member/test/sim-cluster.ts';
import { putConfigRecord, type RecordingServer, startRecording } from './recording-server.ts';

const ROUNDS = 12;
const USERS = ['root', 'ann'] as const;
const ns = 'default';
/** A member that catches up from a snapshot forgets logins, so only the writes, which may fail, use them. */
const OWN = { internal: true };
/** The errors that a write may meet here. After some of them its outcome is unknown, which only the history can tell. */
const EXPECTED = /NOT_FOUND|EXPIRED|CONFLICT|DEADLINE|TIMEOUT|UNAVAILABLE|LEADER|TOKEN/;

type User = (typeof USERS)[number];
type Line = readonly [revision: number, type: string, subject: string, user?: unknown, reason?: unknown];

/** Rejects if an event is lost, doubled, out of order or wrong. Resolves with the events. */
export async function runEventsModel(seed: number): Promise<readonly RegistryEvent[]> {
  const model = new Model(seed);
  await model.start();
  for (let round = 0; round < ROUNDS; round++) await model.runRound();
  return model.compare();
}

/**
 * Says what a change means, without the recorder's code and without the marks that it relies on. An id tells how its instance
 * ends: `mortal-…` is never renewed, and `ann-…` has a long lease, and is removed by ann. A reason begins with its user.
 */
function predict({ type, kv, prevKv }: Event): Line[] {
  const [key, revision] = [utf8Text(kv.key), kv.modRevision];
  if (key.startsWith('/muster-configs/')) return [[revision, 'config', 's0']];
  const [, subject, owner] = /\/(s\d\/(\w+)-\d+)$/.exec(key) ?? [];
  if (!subject) return [];
  if (type === 'delete')
    return [owner === 'mortal' ? [revision, 'expired', subject] : [revision, 'deregistered', subject, owner]];
  if (!prevKv) return [[revision, 'registered', subject]];
  const [before, after] = [prevKv, kv].map(({ value }) => JSON.parse(utf8Text(value)));
  const { reason } = after.override ?? {};
  if (reason !== before.override?.reason)
    return [[revision, 'override', subject, reason.split(' ')[0], reason]];
  return after.health === before.health ? [] : [[revision, 'health', subject, undefined, after.healthReason]];
}

const toLine = ({ revision, type, service, instance, config, user, reason }: RegistryEvent): Line => [
  revision,
  type,
  config ?? `${service}/${instance}`,
  user,
  reason,
];
const format = (lines: readonly Line[]) => lines.map((line) => line.join(' ').trim());

class Model {
  #configVersion = 0;
  readonly #prng: Prng;
  readonly #cluster: SimCluster;
  readonly #servers = new Map<SimMember, RecordingServer>();
  readonly #calls = {} as Record<User, EtcdCallOptions>;
  readonly #names: { ns: string; service: string; id: string }[] = [];
  readonly #expected: Line[] = [];
  readonly #followed: RegistryEvent[] = [];
  #cursor: string | undefined;
  #revision = 1;
  #count = 0;
  /** Runs once, when a server is about to write events. */
  #beforeRecording: ((m: SimMember) => Promise<void> | void) | undefined;

  constructor(seed: number) {
    this.#prng = new Prng(`events ${seed}`);
    this.#cluster = new SimCluster(3, seed, { logEntriesMax: 30, logCatchUpEntries: 5 });
  }

  async start(): Promise<void> {
    await withUsers(this.#cluster, [['readwrite', '/', 'd']]);
    await this.#heal();
    await this.#cluster.run(500);
    await this.#cluster.wait(this.#register('root'));
    await this.#follow();
  }

  async runRound(): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng];
    const writes = Array.from({ length: 6 }, () =>
      sleep(cluster.clock, prng.int(0, 400)).then(() => this.#write()),
    );
    // A write to a member that crashes never ends.
    const written = Promise.race([Promise.all(writes), sleep(cluster.clock, 1500)]);
    const interrupt = async (fault: (m: SimMember) => Promise<void> | void) => {
      this.#beforeRecording = fault;
      await cluster.run(4000, () => !this.#beforeRecording);
      this.#beforeRecording = undefined;
      await cluster.run(prng.pick([100, 4000]));
    };
    const crashAll = () => {
      for (const m of cluster.members) cluster.crash(m);
    };
    const faults = [
      // The server dies before its write of events, during it, or before it hears of the outcome.
      () => interrupt((m) => void cluster.clock.schedule(prng.int(0, 40), () => cluster.crash(m))),
      // The write is on its way for so long that another server records the same changes, and later ones.
      () => interrupt(() => sleep(cluster.clock, 3900)),
      () => cluster.run(prng.int(0, 600)).then(() => cluster.crash(prng.pick(cluster.members))),
      () => cluster.run(prng.int(0, 600)).then(crashAll),
      () => cluster.wait(written).then(() => this.#compact()),
      // Afterwards neither the history nor anybody's memory has the changes.
      () => cluster.wait(Promise.all(writes)).then(() => this.#compact().then(crashAll)),
    ];
    await prng.pick(faults)();
    await cluster.wait(written);
    await this.#heal();
    // A read has the pending events written, which most rounds leave to the next fault.
    if (prng.int(0, 2) === 0) await this.#follow();
  }

  async compare(): Promise<readonly RegistryEvent[]> {
    const cluster = this.#cluster;
    // The last leases expire.
    await cluster.run(6000);
    await this.#readHistory();
    const expected = format(this.#expected);
    for (const { registry } of this.#servers.values()) {
      const events: RegistryEvent[] = [];
      let before: string | undefined;
      do {
        const { result } = await cluster.wait(registry.listEvents({ ns, limit: 17, before }, OWN));
        events.push(...result.events);
        before = result.next;
      } while (before);
      assert.deepEqual(
        format(events.toReversed().map(toLine)),
        expected,
        'the events differ from the history',
      );
    }
    await this.#follow();
    assert.deepEqual(
      format(this.#followed.map(toLine)),
      expected,
      'the followed events differ from the history',
    );
    const times = this.#followed.map(({ time }) => time);
    assert.deepEqual(times, times.toSorted());
    return this.#followed;
  }

  #pickServer(): RecordingServer {
    return this.#servers.get(this.#prng.pick(this.#cluster.members)) as RecordingServer;
  }

  async #heal(): Promise<void> {
    const cluster = this.#cluster;
    for (const m of cluster.members.filter((one) => !one.member || !this.#servers.has(one))) {
      if (!m.member) cluster.start(m);
      const { api } = m;
      const txn: EtcdApi['txn'] = async (request, call) => {
        const fault = this.#beforeRecording;
        this.#beforeRecording = undefined;
        await fault?.(m);
        return api.txn(request, call);
      };
      this.#servers.set(
        m,
        startRecording(m, this.#prng, { ownApi: Object.create(api, { txn: { value: txn } }) }),
      );
    }
    const leader = await cluster.elect();
    for (const user of USERS) this.#calls[user] = await login(cluster, leader, user);
    await cluster.run(this.#prng.pick([100, 1500]));
  }

  #register(owner: User | 'mortal') {
    const name = { ns, service: `s${this.#prng.int(0, 2)}`, id: `${owner}-${++this.#count}` };
    this.#names.push(name);
    const fields = { url: 'http://10.0.0.1', ttl: owner === 'mortal' ? 2 : 3600 };
    return this.#pickServer().registry.register(name, fields, this.#calls.ann);
  }

  async #write(): Promise<void> {
    const [prng, { api, registry }] = [this.#prng, this.#pickServer()];
    const [name, user] = [prng.pick(this.#names.slice(-6)), prng.pick(USERS)];
    const [call, reason] = [this.#calls[user], `${user} says ${++this.#count}`];
    const remover = this.#calls[name.id.split('-')[0] as User];
    const beat = prng.pick([{ health: 'passing' }, { health: 'critical', healthReason: reason }] as const);
    const writes: (() => Promise<unknown> | undefined)[] = [
      () => this.#register(user),
      () => this.#register('mortal'),
      () => registry.heartbeat(name, beat, call),
      () => registry.patchOverride(name, { weight: prng.int(1, 99), reason }, call),
      () => remover && registry.deregister(name, undefined, remover),
      () =>
        prng.pick([true, false])
          ? api.txn(
              { compare: [], success: [putConfigRecord('s0', ++this.#configVersion)], failure: [] },
              this.#calls.root,
            )
          : api.put({ key: utf8('elsewhere'), value: utf8('{}') }, this.#calls.root),
    ];
    await prng
      .pick(writes)()
      ?.catch((error) => assert.match(KvError.from(error).code, EXPECTED));
  }

  async #compact(): Promise<void> {
    const revision = await this.#readHistory();
    const { api, registry } = this.#pickServer();
    const compacted = registry.events.guardCompaction(() => api.compact({ revision }, OWN));
    await this.#cluster.wait(compacted.catch((error) => assert.equal(error.code, 'COMPACTED')));
  }

  /** Predicts the events up to the present revision, and returns that. */
  async #readHistory(): Promise<number> {
    const cluster = this.#cluster;
    const { api } = await cluster.elect();
    const { header } = await cluster.wait(api.range({ key: utf8('any') }, OWN));
    const request = {
      key: utf8('\0'),
      rangeEnd: utf8('\0'),
      startRevision: this.#revision + 1,
      prevKv: true,
    };
    const watch = api.watch(
      request,
      (response) => {
        if (response.type !== 'events') return true;
        this.#expected.push(...response.batch.events.flatMap(predict));
        this.#revision = response.batch.lastRevision;
        return true;
      },
      OWN,
    );
    assert.ok(await cluster.run(5000, () => this.#revision >= (header.revision ?? 0)));
    watch.cancel();
    return this.#revision;
  }

  async #follow(): Promise<void> {
    for (;;) {
      const query = { ns, after: this.#cursor, limit: 7 };
      const { result } = await this.#cluster.wait(this.#pickServer().registry.listEvents(query, OWN));
      this.#followed.push(...result.events.toReversed());
      this.#cursor = result.cursor;
      if (result.events.length < query.limit) return;
    }
  }
}
