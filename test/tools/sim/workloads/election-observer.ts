import { binaryString, utf8 } from '@muster/base';
import { createConcurrency, type EtcdApi, type KeyValue } from '@muster/kv';
import type { SimClient } from '../client.ts';
import { isSameState } from '../history.ts';
import { Violation } from '../violation.ts';
import { QueueRecord } from './queue-record.ts';

const PAUSE_MS = 300;
const LOOKS_MS = 3000;
const CALL_MS = 12_000;

/** Observes an election through changing members. It must see only real leaders, in order. */
export class ElectionObserver {
  readonly #client: SimClient;
  readonly #name: string;
  readonly #record: QueueRecord;
  /** The newest that it saw. */
  #last = { createRevision: 0, modRevision: 0 };
  #looks = 0;
  seen = 0;
  idle = true;

  constructor(client: SimClient, name: string) {
    this.#client = client;
    this.#name = name;
    this.#record = new QueueRecord(client.cluster.history, `${name}/`);
  }

  begin(untilMs: number): void {
    const client = this.#client;
    client.later(PAUSE_MS, () => {
      if (client.nowMs >= untilMs) return;
      const node = client.pickNode();
      const stop = new AbortController();
      const look = ++this.#looks;
      client.later(LOOKS_MS, () => node.life?.process.run(() => stop.abort()));
      this.idle = false;
      client.call(
        node,
        CALL_MS,
        (api) => this.#look(api, look, stop.signal),
        () => {
          this.idle = true;
          this.#looks++;
          this.begin(untilMs);
        },
      );
    });
  }

  async #look(api: EtcdApi, look: number, signal: AbortSignal): Promise<void> {
    const leaders = createConcurrency(api).observe({ name: utf8(this.#name) }, { signal });
    let isFirst = true;
    for await (const { kv, header } of leaders) {
      // This observation was abandoned for a newer one.
      if (this.#client.cluster.over || look !== this.#looks) return;
      this.#check(kv, header.revision as number, isFirst);
      isFirst = false;
    }
  }

  #check(kv: KeyValue, revision: number, mayRepeat: boolean): void {
    const { history } = this.#client.cluster;
    const key = binaryString(kv.key);
    const leader = this.#record.firstAt(revision);
    const known = history.at(key, revision);
    if (leader?.key !== key || !known || !isSameState(kv, known)) {
      this.#fail(`${key} of ${kv.modRevision} was shown at revision ${revision}, where ${leader?.key} led`);
    }
    const last = this.#last;
    const isNext =
      kv.createRevision > last.createRevision ||
      (kv.createRevision === last.createRevision && kv.modRevision >= last.modRevision + (mayRepeat ? 0 : 1));
    if (!isNext) this.#fail(`${key} of ${kv.modRevision} was shown after one of ${last.modRevision}`);
    this.#last = kv;
    this.seen++;
  }

  #fail(text: string): void {
    this.#client.cluster.fail(new Violation('lock', `observer of ${this.#name}: ${text}`));
  }
}
