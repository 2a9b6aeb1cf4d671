/** What clients do while a member is recorded, and what they were told: all that is in the store, by revision. */
import type { Prng } from '@muster/base';
import { base64, post } from '../../support/etcd-json.ts';
import type { Change, Revoked, Written } from './store-model.ts';

/** That work side by side. */
const CLIENTS = 3;
/** Answered puts before the member is killed among others. */
const PUTS_BEFORE_KILL = 9;
const KEYS = 24;
const LEASE_SECONDS = 3600;

type Header = { readonly header: { readonly revision: string } };
type Range = Header & { readonly kvs?: readonly { readonly value: string; readonly mod_revision: string }[] };
const EVERYTHING = { key: base64('\0'), range_end: base64('\0') };

/** Clients of one member. All that it writes is told to `written`. */
export class Workload {
  readonly written: Written[] = [];
  /** In the order in which it happened: one at a time. */
  readonly revoked: Revoked[] = [];
  #revoking: Promise<void> = Promise.resolve();
  /** Puts under way, by their value. */
  readonly #unanswered = new Map<string, Change>();
  readonly #url: string;
  readonly #prng: Prng;
  /** Distinguishes values, keys and leases of different runs. */
  #number = 0;

  constructor(url: string, prng: Prng) {
    this.#url = url;
    this.#prng = prng;
  }

  /** Resolves when so many steps, most of them a write, are answered. */
  async run(steps: number): Promise<void> {
    let left = steps;
    const client = async (): Promise<void> => {
      while (left > 0) {
        left--;
        await this.#step();
        // Now and then all is quiet, so that the store's commits are not always under way.
        if (this.#prng.chance(0.04)) await new Promise((done) => setTimeout(done, this.#prng.int(5, 80)));
      }
    };
    await Promise.all(Array.from({ length: CLIENTS }, client));
  }

  /** Puts side by side, in the midst of which the member is killed. Back again, it says what became of the last ones. */
  async acrossKill(kill: () => Promise<void>, start: () => Promise<void>): Promise<void> {
    const before = Math.max(...[...this.written, ...this.revoked].map(({ revision }) => revision));
    let answers = 0;
    let killed: Promise<void> | undefined;
    const client = async (): Promise<void> => {
      for (;;) {
        try {
          await this.#put(this.#key());
        } catch (error) {
          if (!killed) throw error;
          return;
        }
        if (++answers === PUTS_BEFORE_KILL) killed = kill();
      }
    };
    await Promise.all(Array.from({ length: CLIENTS }, client));
    await killed;
    await start();
    const answered = new Set(this.written.map(({ revision }) => revision));
    const newest = Number((await this.#range({})).header.revision);
    for (let revision = before + 1; revision <= newest; revision++) {
      if (answered.has(revision)) continue;
      const { kvs } = await this.#range({ revision: String(revision) });
      const put = kvs?.find((kv) => kv.mod_revision === String(revision));
      const change = this.#unanswered.get(put?.value ?? '');
      if (!change) throw new Error(`revision ${revision} is of nobody's put`);
      this.#wrote(String(revision), [change]);
    }
    this.#unanswered.clear();
  }

  async #range(options: { readonly revision?: string }): Promise<Range> {
    return (await post(this.#url, '/v3/kv/range', { ...EVERYTHING, ...options })) as Range;
  }

  async maintenance(what: 'defragment' | 'snapshot'): Promise<void> {
    const response = await fetch(`${this.#url}/v3/maintenance/${what}`, { method: 'POST', body: '{}' });
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`${what} answered ${response.status}`);
  }

  async #step(): Promise<void> {
    const kind = this.#prng.int(0, 99);
    if (kind < 60) return this.#put(this.#key());
    if (kind < 72) return this.#delete(this.#key());
    if (kind < 88) return this.#txn();
    if (kind < 95) return this.#leased();
    return this.#compact();
  }

  #key(): string {
    return `key-${this.#prng.int(1, KEYS)}`;
  }

  #value(): string {
    const bytes = this.#prng.chance(0.15) ? this.#prng.int(2000, 6000) : this.#prng.int(1, 300);
    return `${++this.#number}.`.padEnd(bytes, this.#prng.pick(['a', 'b', 'c', 'd']));
  }

  async #put(key: string, lease?: string): Promise<void> {
    const value = this.#value();
    const change = { key, value, ...(lease && { lease }) };
    const body = { ...change, key: base64(key), value: base64(value) };
    this.#unanswered.set(body.value, change);
    const { header } = (await post(this.#url, '/v3/kv/put', body)) as Header;
    this.#unanswered.delete(body.value);
    this.#wrote(header.revision, [change]);
  }

  #wrote(revision: string, changes: readonly Change[]): void {
    this.written.push({ revision: Number(revision), changes });
  }

  async #delete(key: string): Promise<void> {
    const body = { key: base64(key) };
    const answer = (await post(this.#url, '/v3/kv/deleterange', body)) as Header & { deleted?: string };
    if (Number(answer.deleted ?? 0) > 0) this.#wrote(answer.header.revision, [{ key, value: undefined }]);
  }

  /** Some puts in one revision. */
  async #txn(): Promise<void> {
    const first = this.#prng.int(1, KEYS - 3);
    const changes = Array.from({ length: this.#prng.int(2, 4) }, (_, i) => ({
      key: `key-${first + i}`,
      value: this.#value(),
    }));
    const success = changes.map(({ key, value }) => ({
      requestPut: { key: base64(key), value: base64(value) },
    }));
    const { header } = (await post(this.#url, '/v3/kv/txn', { success })) as Header;
    this.#wrote(header.revision, changes);
  }

  /** A lease with keys of its own, which half of the time goes and takes them with it. */
  async #leased(): Promise<void> {
    const id = String(++this.#number);
    await post(this.#url, '/v3/lease/grant', { ID: id, TTL: String(LEASE_SECONDS) });
    const keys = [`lease-${id}-a`, `lease-${id}-b`];
    for (const key of keys) await this.#put(key, id);
    if (this.#prng.chance(0.5)) return;
    this.#revoking = this.#revoking.then(() => this.#revoke(id, keys));
    await this.#revoking;
  }

  async #revoke(id: string, keys: readonly string[]): Promise<void> {
    const { header } = (await post(this.#url, '/v3/lease/revoke', { ID: id })) as Header;
    const changes = keys.map((key) => ({ key, value: undefined }));
    this.revoked.push({ id, revision: Number(header.revision), changes });
  }

  async #compact(): Promise<void> {
    const newest = Math.max(0, ...this.written.map(({ revision }) => revision));
    const revision = newest - this.#prng.int(0, 20);
    if (revision < 1) return;
    try {
      await post(this.#url, '/v3/kv/compaction', {
        revision: String(revision),
        physical: this.#prng.chance(0.5),
      });
    } catch (error) {
      // Another client compacted further.
      if (!String(error).includes('compacted')) throw error;
    }
  }
}
