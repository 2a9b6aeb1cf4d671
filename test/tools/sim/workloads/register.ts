import { utf8, utf8Text } from '@muster/base';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node.ts';
import { Violation } from '../violation.ts';
import type { End, Workload } from '../workload.ts';
import { Races } from './races.ts';
import { Recorder } from './recorder.ts';
import type { RegisterCall } from './register-calls.ts';

/** Some wait long for an answer; others give up, and go elsewhere. */
const CALLS_MS = [500, 4000];

/**
 * Clients that run all kinds of operations on a few keys; their history must be linearizable. They also write unique
 * keys, and each acknowledged one must be there unchanged at the end.
 */
export class Register implements Workload {
  readonly #cluster: SimCluster;
  readonly #clients: readonly SimClient[];
  readonly #recorder: Recorder;
  readonly #races: Races;
  /** Keys that are written once each, by the revision at which that was acknowledged. */
  readonly #once = new Map<string, number>();
  /** Those of them that the last read must show. */
  #expected: ReadonlyMap<string, number> = new Map();
  #operations = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#clients = Array.from(
      { length: cluster.settings.clients },
      (_, i) => new SimClient(cluster, `register ${i}`),
    );
    this.#recorder = new Recorder(cluster);
    this.#races = new Races(cluster, this.#recorder);
  }

  begin(untilMs: number): void {
    for (const client of this.#clients) this.#loop(client, untilMs);
    this.#races.begin(untilMs);
  }

  counts(): Record<string, number> {
    return { operations: this.#operations, ...this.#recorder.counts() };
  }

  mark(): void {
    this.#expected = new Map(this.#once);
    this.#recorder.mark();
  }

  #loop(client: SimClient, untilMs: number): void {
    client.later(this.#cluster.settings.thinkMs, () => {
      if (client.nowMs >= untilMs) return;
      this.#operations++;
      const next = () => this.#loop(client, untilMs);
      if (client.prng.chance(0.15)) this.#writeOnce(client, next);
      else this.#act(client, next);
    });
  }

  #act(client: SimClient, next: () => void): void {
    const { calls } = this.#recorder;
    const node = client.pickNode();
    const timeoutMs = client.prng.pick(CALLS_MS);
    const old = client.prng.chance(0.08) && this.#readOld(client, node);
    this.#recorder.ask(client, { node, timeoutMs }, old || calls.next(client.prng), (answer) => {
      // Sometimes read at another member right after the response.
      if (!answer || !client.prng.chance(0.2)) return next();
      this.#recorder.ask(client, { node: client.pickNode(), timeoutMs }, calls.readAll(), next);
    });
  }

  /** Reads at a revision that the member has not compacted, which must not be refused. */
  #readOld({ prng }: SimClient, { life }: SimNode): RegisterCall | undefined {
    const machine = life?.member?.machine;
    if (!machine || machine.currentRevision < 2) return undefined;
    const oldest = Math.max(2, machine.compactRevision);
    const revision = prng.chance(0.5) ? oldest : prng.int(oldest, machine.currentRevision);
    return this.#recorder.calls.readOld(revision);
  }

  #writeOnce(client: SimClient, next: () => void): void {
    const key = `once/${this.#operations}`;
    client.call(
      client.pickNode(),
      client.prng.pick(CALLS_MS),
      (api) => api.put({ key: utf8(key), value: utf8(key) }),
      (outcome) => {
        if (outcome.type === 'ok') this.#once.set(key, outcome.value.header.revision as number);
        next();
      },
    );
  }

  check(end: End): void {
    this.#checkOnce(end);
    this.#recorder.check(end);
  }

  /** Every write that was acknowledged before the last read is in it, as it was acknowledged and once. */
  #checkOnce({ kvs }: End): void {
    const found = new Map(kvs.map((kv) => [utf8Text(kv.key), kv]));
    for (const [key, revision] of this.#expected) {
      const kv = found.get(key);
      if (kv?.modRevision === revision && kv.version === 1) continue;
      const is = kv ? `of revision ${kv.modRevision}, version ${kv.version}` : 'gone';
      throw new Violation('durability', `${key} was acknowledged at revision ${revision} and is ${is}`);
    }
    for (const [key, kv] of found) {
      if (!key.startsWith('once/') || kv.version === 1) continue;
      throw new Violation('linearizability', `${key} was written once and is there in version ${kv.version}`);
    }
  }
}
