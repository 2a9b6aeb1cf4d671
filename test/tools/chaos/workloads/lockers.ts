/** Clients that compete for one lock and write with their fencing token what only the holder may. */
import { type Prng, utf8, utf8Text } from '@muster/base';
import type { ConcurrencyApi, EtcdApi } from '@muster/kv';
import { LeaseTerm } from '../../../suites/model/lease-term.ts';
import { checkLock, type FencedWrite, type Hold } from '../../../suites/model/lock-rules.ts';
import type { Report } from '../report.ts';
import { wait } from './pace.ts';

const CALL = { timeoutMs: 2_500 };
const LOCK = { timeoutMs: 9_000 };
const TTL_SECONDS = 3;
const RENEW_MS = 700;
const SULK_MS = 150;

type LockPath = { readonly api: EtcdApi; readonly concurrency: ConcurrencyApi };

export class Lockers {
  readonly #name: Uint8Array;
  readonly #resource: Uint8Array;
  readonly #report: Report;
  readonly #holds: Hold[] = [];
  readonly #writes: FencedWrite[] = [];
  readonly #workers: Promise<void>[];
  #running = true;

  constructor(options: {
    readonly prefix: string;
    readonly paths: readonly LockPath[];
    readonly prng: Prng;
    readonly report: Report;
  }) {
    this.#name = utf8(`${options.prefix}lock`);
    this.#resource = utf8(`${options.prefix}resource`);
    this.#report = options.report;
    this.#workers = options.paths.map((path, i) => this.#work(path, i, options.prng));
  }

  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#workers);
    this.#check();
  }

  async #work(path: LockPath, client: number, prng: Prng): Promise<void> {
    while (this.#running) {
      const session = await Session.open(path.api, prng).catch(() => undefined);
      if (session) await this.#compete(path, client, session, prng).catch(() => {});
      await session?.close();
      await wait(SULK_MS);
    }
  }

  async #compete(
    { api, concurrency }: LockPath,
    client: number,
    session: Session,
    prng: Prng,
  ): Promise<void> {
    const { key } = await concurrency.lock({ name: this.#name, lease: session.lease }, LOCK);
    const from = performance.now();
    this.#report.count('locks acquired');
    const { kvs } = await api.range({ key }, CALL);
    const token = kvs[0]?.createRevision;
    // Its lease ended in the meantime: then it is no holder, and knows.
    if (token === undefined) return;
    for (let left = prng.int(1, 4); left > 0 && session.validUntil > performance.now(); left--) {
      await this.#write(api, key, token).catch(() => {});
      await wait(prng.int(20, 200));
    }
    const to = Math.min(performance.now(), session.validUntil);
    if (from < to) this.#holds.push({ client, from, to, token });
    if (prng.chance(0.7)) await concurrency.unlock({ key }, CALL);
  }

  async #write(api: EtcdApi, key: Uint8Array, token: number): Promise<void> {
    const { header, succeeded } = await api.txn(
      {
        compare: [{ key, target: 'create', result: 'equal', operand: { kind: 'create', number: token } }],
        success: [{ type: 'put', put: { key: this.#resource, value: utf8(String(token)) } }],
        failure: [],
      },
      CALL,
    );
    if (!succeeded) return;
    this.#report.count('fenced writes');
    this.#writes.push({ revision: header.revision as number, token });
  }

  #check(): void {
    for (const text of checkLock(this.#holds, this.#writes)) {
      this.#report.violated('lock', `${utf8Text(this.#name)}: ${text}`);
    }
  }
}

/** A lease that is kept alive until it is closed. */
class Session {
  readonly lease: bigint;
  /** On this process's monotonic clock. */
  readonly #term: LeaseTerm;
  readonly #api: EtcdApi;
  readonly #renewing: Promise<void>;
  #open = true;

  private constructor(api: EtcdApi, lease: bigint, sentAt: number) {
    this.#api = api;
    this.lease = lease;
    this.#term = new LeaseTerm(TTL_SECONDS * 1000, sentAt);
    this.#renewing = this.#renew();
  }

  static async open(api: EtcdApi, prng: Prng): Promise<Session> {
    const sentAt = performance.now();
    const id = (prng.uint64() >> 1n) | 1n;
    await api.leaseGrant({ id, ttlSeconds: TTL_SECONDS }, CALL);
    return new Session(api, id, sentAt);
  }

  get validUntil(): number {
    return this.#term.validUntil;
  }

  /** Its keys go with it, in the end at least. */
  async close(): Promise<void> {
    this.#open = false;
    await this.#api.leaseRevoke({ id: this.lease }, CALL).catch(() => {});
    await this.#renewing;
  }

  async #renew(): Promise<void> {
    while (this.#open) {
      await wait(RENEW_MS);
      const sentAt = performance.now();
      const answer = await this.#api.leaseKeepAlive({ id: this.lease }, CALL).catch(() => undefined);
      if (answer?.ttlSeconds === 0) return;
      if (answer) this.#term.renewed(sentAt);
    }
  }
}
