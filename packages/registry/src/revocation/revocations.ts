/** Ends the calls to what a revoked login has registered (packages/registry/DESIGN.md). */
import { hash } from 'node:crypto';
import { Limiter } from '@muster/admission';
import { EMPTY_BYTES, setRecent, sleep, utf8, utf8Text } from '@muster/base';
import { ifModRevision, KvError } from '@muster/contract';
import type { EtcdCallOptions, KeyValue, RequestOp } from '@muster/kv';
import { decodeStored, type InstanceId, type ServiceId, serviceSpan, withMembers } from '@muster/services';
import type { StoreContext } from '@muster/store-access';
import type { ServerSession } from '../election/session.ts';
import { listKeys } from '../reflector/reflector.ts';
import { type RegisteringLogin, type RevocationRecord, toRecordKey } from '../routing/revocation-table.ts';
import type { RoutingTable } from '../routing/routing-table.ts';

/** What a server knows of logins. */
export type Registrants = {
  /** Whether this server is the one to name the login of a call. Every write asks, so it must be quick. */
  covers(call: EtcdCallOptions): boolean;
  /** Resolves with the login of a call, or with `undefined` if it has none. `isLeased` is false for a permanent instance. */
  identify(call: EtcdCallOptions, isLeased: boolean): Promise<RegisteringLogin | undefined>;
  /** Whether the login is known to have the permission to write a key. */
  mayWrite(registrant: RegisteringLogin, key: Uint8Array): boolean;
  /** Whether the user, the key or a rule is gone, as far as this server knows. */
  hasEnded(registrant: RegisteringLogin): boolean;
  /** Resolves when `hasEnded` covers all changes so far. */
  refresh(call: EtcdCallOptions): Promise<unknown>;
};

type Test = (record: RevocationRecord) => boolean;

const CANNOT_END = 'cannot end the calls to instances of revoked logins';
const REVIEW_MS = 500;
/** An owner with a new key has this long to register again before callers drop it. By default it renews every 5 s. */
const GRACE_MS = 6000;
/**
 * Leased instances are deleted this many times during the grace period. Other servers learn of a revocation up to a second
 * after the leader, and until then an owner's open connection registers again with the old key.
 */
const GRACE_ROUNDS = 2;
const WRITES_AT_A_TIME = 32;
const SERVICES_AT_A_TIME = 32;
const UNSAVED_MAX = 10_000;
const DOWN = {
  status: 'down',
  healthReason: 'The login that registered it was revoked or removed. Register it again, or deregister it',
  override: undefined,
} as const;

/** A registration asks for its login's id twice, and the next one often has the same login. */
let lastLogin = { text: '', id: '' };

export function toLoginId({ user, ids }: RegisteringLogin): string {
  const text = JSON.stringify([user, ids]);
  if (text !== lastLogin.text) lastLogin = { text, id: hash('sha256', text).slice(0, 16) };
  return lastLogin.id;
}

export class Revocations {
  readonly #context: StoreContext;
  readonly #session: ServerSession;
  readonly #table: RoutingTable;
  /** The records of logins that the store does not have yet, by their keys. */
  readonly #unsaved = new Map<string, RevocationRecord>();
  /** The keys of the records whose logins are in their grace period. */
  readonly #ending = new Set<string>();
  /** Its queue has at most one entry for each of those records. */
  readonly #services = new Limiter({ concurrency: SERVICES_AT_A_TIME });

  constructor(context: StoreContext, session: ServerSession, table: RoutingTable) {
    this.#context = context;
    this.#session = session;
    this.#table = table;
  }

  /** Records that a login has registered in a service. It never rejects, because `run` repeats a write that has failed. */
  async noteLogin({ ns, service }: ServiceId, registrant: RegisteringLogin): Promise<void> {
    const record = { kind: 'logins', ns, service, id: toLoginId(registrant), registrant } as const;
    if (this.#table.revocations.get(record)?.registrant) return;

    const key = toKeyText(record);
    if (this.#unsaved.has(key)) return;
    setRecent(this.#unsaved, key, record, UNSAVED_MAX);
    await this.#saveLogin(key, record).catch(() => {});
  }

  /** Tells callers not to keep the expired instance of this name. The client's permission must have been checked. */
  revokeInstance(name: InstanceId) {
    return this.#save({ ...name, kind: 'deregistered' });
  }

  /** Undoes `revokeInstance` for an instance that has registered again. It never rejects. */
  async restoreInstance(name: InstanceId): Promise<void> {
    const record = this.#table.revocations.get({ ...name, kind: 'deregistered' });
    if (!record) return;

    await this.#session
      .txn({ compare: [], success: [toDelete(toRecordKey(record))], failure: [] })
      .catch((error) => this.#session.failed('callers will not keep an instance if it expires', error));
  }

  /** Looks for ended logins while `isElected`, until the signal fires. */
  run(registrants: Registrants, isElected: () => boolean, signal: AbortSignal): void {
    void this.#session.repeat(CANNOT_END, signal, async () => {
      await sleep(this.#context.clock, REVIEW_MS, signal);
      if (signal.aborted) return;

      await this.#review(registrants, isElected, signal);
      for (const [key, record] of this.#unsaved) await this.#saveLogin(key, record);
    });
  }

  /** Gives each login that has ended a grace period of its own, so that no login waits for another. */
  async #review(registrants: Registrants, isElected: () => boolean, signal: AbortSignal): Promise<void> {
    const hasEnded: Test = ({ registrant }) => registrant !== undefined && registrants.hasEnded(registrant);
    const isNew: Test = (record) => hasEnded(record) && !this.#ending.has(toKeyText(record));
    const candidates = this.#table.revocations.list().filter(isNew);
    if (candidates.length === 0 || !isElected()) return;

    const sinceMs = this.#context.clock.nowMs();
    await this.#session.call((call) => registrants.refresh(call));
    const byService = Map.groupBy(candidates.filter(hasEnded), ({ ns, service }) => `${ns}/${service}`);
    for (const records of byService.values()) {
      const keys = records.map(toKeyText);
      for (const key of keys) this.#ending.add(key);
      void this.#end(() => records.filter(hasEnded), sinceMs, signal).then(() => {
        for (const key of keys) this.#ending.delete(key);
      });
    }
  }

  /** Ends logins of one service, whose grace period has begun at `sinceMs`. It never rejects. */
  async #end(listEnded: () => RevocationRecord[], sinceMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#context;
    const attempt = (step: () => Promise<void>) =>
      this.#services.run(undefined, step).then(
        () => true,
        (error) => void (signal.aborted || this.#session.failed(CANNOT_END, error)),
      );

    // To callers this is an expiry, so an owner that has a new key registers again without losing a call.
    for (let round = 1; round <= GRACE_ROUNDS && !signal.aborted; round++) {
      await attempt(() => this.#withdrawAll(listEnded(), isLeased));
      await sleep(clock, sinceMs + (round * GRACE_MS) / GRACE_ROUNDS - clock.nowMs(), signal);
    }

    while (!signal.aborted && !(await attempt(() => this.#revoke(listEnded()))))
      await sleep(clock, REVIEW_MS, signal);
    // The table must show the marks before these logins are reviewed again.
    await sleep(clock, REVIEW_MS, signal);
  }

  /** Withdraws all that the logins have registered, and tells callers to drop it. */
  async #revoke(records: readonly RevocationRecord[]): Promise<void> {
    await this.#withdrawAll(records, () => true);
    await writeAll(records, async ({ registrant, ...record }) => {
      await this.#save(record);
      const fields = { ns: record.ns, service: record.service, user: registrant?.user };
      this.#context.log.warn(fields, 'a login has ended, so what it has registered gets no more calls');
    });
  }

  /** Takes the records of one service, so that one read serves them all. */
  async #withdrawAll(records: readonly RevocationRecord[], isDue: (kv: KeyValue) => boolean): Promise<void> {
    const [first] = records;
    if (!first) return;

    const loginIds = new Set<string | undefined>(records.map(({ id }) => id));
    const { kvs } = await listKeys(this.#session, { span: serviceSpan(first.ns, first.service) });
    const due: KeyValue[] = [];
    for (const kv of kvs.filter(isDue)) {
      await this.#context.scheduler.yield({ connection: this });
      if (loginIds.has(decodeStored(kv.value)?.loginId)) due.push(kv);
    }

    await writeAll(due, (kv) => this.#withdraw(kv));
  }

  /** Deletes a leased instance. Nobody would bring a permanent instance back, so that stays listed as `down`. */
  async #withdraw(kv: KeyValue): Promise<void> {
    const { key } = kv;
    if (isLeased(kv)) return this.#writeIfUnchanged(kv, toDelete(key));

    try {
      const put = { key, value: withMembers(kv.value, DOWN), ignoreLease: true };
      await this.#writeIfUnchanged(kv, { type: 'put', put });
    } catch (error) {
      // An instance must not keep its calls because its document or the store has no room.
      if (!['CONFLICT', 'REQUEST_TOO_LARGE', 'NO_SPACE'].includes(KvError.from(error).code)) throw error;
      await this.#writeIfUnchanged(kv, toDelete(key));
    }
  }

  async #writeIfUnchanged({ key, modRevision }: KeyValue, operation: RequestOp): Promise<void> {
    const compare = [ifModRevision(key, modRevision)];
    const { succeeded } = await this.#session.txn({ compare, success: [operation], failure: [] });
    if (!succeeded) throw new KvError('UNAVAILABLE', { detail: `${utf8Text(key)} has changed meanwhile` });
  }

  async #saveLogin(key: string, record: RevocationRecord): Promise<void> {
    // A gateway that may not read the records may not write them either.
    if (!this.#table.isLoaded) return;
    await this.#save(record);
    this.#unsaved.delete(key);
  }

  async #save(record: RevocationRecord) {
    const value = record.registrant ? utf8(JSON.stringify(record.registrant)) : EMPTY_BYTES;
    const surplus = this.#table.revocations.listSurplus(record).filter(({ id }) => id !== record.id);
    const success: RequestOp[] = [
      { type: 'put', put: { key: toRecordKey(record), value } },
      ...surplus.slice(-WRITES_AT_A_TIME).map(toRecordKey).map(toDelete),
    ];
    return (await this.#session.txn({ compare: [], success, failure: [] })).header;
  }
}

async function writeAll<Item>(items: readonly Item[], write: (item: Item) => Promise<void>): Promise<void> {
  for (let at = 0; at < items.length; at += WRITES_AT_A_TIME)
    await Promise.all(items.slice(at, at + WRITES_AT_A_TIME).map(write));
}

const toKeyText = (record: RevocationRecord): string => utf8Text(toRecordKey(record));
const isLeased = ({ lease }: KeyValue): boolean => lease !== 0n;
const toDelete = (key: Uint8Array): RequestOp => ({ type: 'deleteRange', deleteRange: { key } });
