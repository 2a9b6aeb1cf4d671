/** Implements registration, heartbeats, overrides and deregistration with leases and transactions. */
import { sleep } from '@muster/base';
import {
  applying,
  decodeStored,
  type Heartbeat,
  type InstanceOverride,
  type InstancePatch,
  type InstancePut,
  idToHex,
  ifAbsent,
  ifLease,
  ifModRevision,
  isServing,
  KvError,
  leaseIdFromHex,
  NO_SPACE_REMEDY,
  type Registration,
  type StoredInstance,
  withMembers,
} from '@muster/contract';
import type { CallOptions, Compare, KeyValue, PutRequest, RequestOp, ResponseHeader } from '@muster/kv';
import type { Catalog } from '../catalog/catalog.ts';
import type { RegistryContext } from '../store/context.ts';
import {
  encodeStored,
  heartbeatChanges,
  type InstanceId,
  instanceKey,
  isAt,
  isSameDocument,
  isSameOverride,
  overrideKey,
  storedFromPut,
} from '../store/instances.ts';
import { indexed, mayHaveCheck, unindex } from './checks.ts';
import {
  conflict,
  expired,
  malformed,
  noSuchInstance,
  notRevokedYet,
  takenOver,
  takesNoLease,
} from './errors.ts';
import {
  implicitLeaseId,
  isImplicitLease,
  renewingIfLate,
  revokePrevious,
  revokeUnused,
} from './implicit-leases.ts';
import {
  deleteOrphanedOverride,
  pruneOverrides,
  readOverride,
  type StoredOverride,
  storeOverrideOp,
} from './overrides.ts';

/** Throws to refuse a write. The write takes effect only if the key is still as this function has seen it. */
export type Precondition = (current: Current) => void;

/** The state of a registration after a call. */
export type Registered = {
  readonly header: ResponseHeader;
  readonly created: boolean;
  /** This and the TTL are 0 for a permanent instance. */
  readonly lease: bigint;
  readonly ttlSeconds: number;
  /** The revision at which the instance's key last changed. */
  readonly modRevision: number;
};

type Held = { readonly lease: bigint; readonly ttlSeconds: number };
type Current = { readonly header: ResponseHeader; readonly kv: KeyValue | undefined };

const NO_LEASE: Held = { lease: 0n, ttlSeconds: 0 };

/** The first and the longest pause while a registration waits for the revoke of its expired lease. */
const REVOKE_PAUSE_MS = 25;
const REVOKE_PAUSE_MS_MAX = 400;

/** A compare-and-set is tried this often before the call fails with CONFLICT. */
const CAS_ATTEMPTS = 8;

/**
 * Makes every change to the registry, with the credentials in `call`. Names and fields must be valid already. Methods
 * reject with a `KvError`: the store's, CONFLICT, or NOT_FOUND for an unknown instance. `heartbeat` rejects with
 * INSTANCE_EXPIRED if the instance has to register again.
 */
export class RegistryWriter {
  readonly #context: RegistryContext;
  readonly #catalog: Catalog;

  constructor(context: RegistryContext, catalog: Catalog) {
    this.#context = context;
    this.#catalog = catalog;
  }

  /** Creates, renews or takes over a registration. It is idempotent. A leased one cannot replace a permanent one. */
  async register(
    name: InstanceId,
    { put, ttlSeconds, lease: wanted }: Registration,
    precondition: Precondition | undefined,
    call: CallOptions,
  ): Promise<Registered & Pick<KeyValue, 'createRevision'> & { readonly written: boolean }> {
    let granted: Held | undefined;
    let used: Held | undefined;
    try {
      for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
        const { current, lasting, listed } = await this.#readForOwner(name, wanted, precondition, call);
        const before = withOverride(listed, lasting);
        // Otherwise the declared instance would be gone when that lease ends.
        if (listed?.permanent && current.kv?.lease === 0n && !put.permanent) throw takesNoLease(name);
        const own = !put.permanent && isOwner(put, wanted, current.kv, before) ? current.kv : undefined;
        const stored = storedFromPut(put, ttlSeconds, before, this.#context.clock.wallMs());
        if (own && before) stored.health = put.health ?? before.health;
        const kept = put.permanent
          ? NO_LEASE
          : own && (await this.#keptLease(own, before, wanted, ttlSeconds, call));
        const refused = (error: unknown) => this.#removeIfMisleading(error, name, own, stored, call);
        const grant = () => this.#grant(name, wanted, ttlSeconds, call);
        const held = kept ?? (granted ??= await grant().catch(refused));
        // A lease that the caller named may exist already with a shorter TTL.
        if (!put.permanent) stored.ttl = Math.min(ttlSeconds, held.ttlSeconds);
        const value = encodeStored(stored);
        const { kv } = current;
        const index = await indexed(this.#context, name, { lease: held.lease, stored }, call);
        const more = { also: [...index.also, ...lasting.unchanged], with: index.with };
        if (kept && kv?.lease === kept.lease && more.with.length === 0 && isSameDocument(kv, value, stored)) {
          const { modRevision, createRevision } = kv;
          return {
            header: current.header,
            created: false,
            written: false,
            ...kept,
            modRevision,
            createRevision,
          };
        }
        const write = { value, lease: held.lease };
        const header = await this.#putIf(name, current.kv, write, call, more).catch(refused);
        if (header === 'conflict') continue;
        if (header === 'lease gone') {
          granted = undefined;
          continue;
        }
        used = held;
        const modRevision = header.revision ?? 0;
        if (listed?.check && !stored.check) await unindex(this.#context, name, modRevision, call);
        // The lease changes with the owner and with the TTL.
        if (kv && kv.lease !== held.lease) await revokePrevious(this.#context, instanceKey(name), kv, call);
        const createRevision = kv?.createRevision ?? modRevision;
        return { header, created: !kv, written: true, ...held, modRevision, createRevision };
      }
      throw conflict();
    } finally {
      // A lease whose id the caller chose stays with the caller.
      if (granted && granted !== used && wanted === undefined)
        await revokeUnused(this.#context, granted.lease, call);
    }
  }

  /**
   * Renews the lease and stores a new `health`. A new `load` alone is stored at most once a minute, and only if it differs by
   * more than a tenth. Throws CONFLICT if `leaseId` does not match.
   */
  async heartbeat(name: InstanceId, beat: Heartbeat, call: CallOptions): Promise<Registered> {
    const own = beat.leaseId === undefined ? undefined : leaseIdFromHex(beat.leaseId);
    for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
      // Only the current document shows whether the heartbeat changes anything.
      const current = await renewingIfLate(
        this.#context,
        instanceKey(name),
        own,
        call,
        this.#read(name, call),
      );
      const { kv } = current;
      if (kv?.lease === 0n) await this.#context.yieldToParse?.(kv, call);
      if (kv?.lease === 0n && decodeStored(kv.value)?.permanent) throw takesNoLease(name);
      if (!kv || kv.lease === 0n) throw expired(name);
      if (own !== undefined && own !== kv.lease) throw takenOver(name, kv.lease);
      const kept = await this.#context.api.leaseKeepAlive({ id: kv.lease }, call);
      if (kept.ttlSeconds <= 0) throw expired(name);
      const registered = {
        header: current.header,
        created: false,
        lease: kv.lease,
        ttlSeconds: kept.ttlSeconds,
        modRevision: kv.modRevision,
      };
      if ((beat.health ?? beat.load) === undefined) return registered;
      await this.#context.yieldToParse?.(kv, call);
      const before = decodeStored(kv.value);
      const news = before && heartbeatChanges(beat, before, this.#context.clock);
      if (before === undefined || news === undefined) return registered;
      const value = withMembers(kv.value, news);
      const header = await this.#putIf(name, kv, { value, ignoreLease: true }, call).catch((error) =>
        this.#removeIfMisleading(error, name, kv, { ...before, ...news }, call),
      );
      if (typeof header === 'string') continue;
      return { ...registered, header, modRevision: header.revision ?? 0 };
    }
    throw conflict();
  }

  /**
   * Rethrows the error of an owner's write. A full store cannot record that the instance wants no more calls, but it
   * can still delete, so the instance is removed first.
   */
  async #removeIfMisleading(
    error: unknown,
    name: InstanceId,
    kv: KeyValue | undefined,
    wanted: StoredInstance,
    call: CallOptions,
  ): Promise<never> {
    if (!kv || KvError.from(error).code !== 'NO_SPACE') throw error;
    await this.#context.yieldToParse?.(kv, call);
    const listed = decodeStored(kv.value);
    if (!listed || !wantsCalls(listed) || wantsCalls(wanted)) throw error;
    // A write that crosses the quota is applied although it is refused, and then the revision differs.
    if ((await this.#deleteIf(name, undefined, kv.modRevision, call)) === 'conflict') throw error;
    const detail = `${name.service}/${name.id} asks for no more calls and was removed, since that cannot be stored. It can register again when there is room, but ${NO_SPACE_REMEDY}`;
    this.#context.log.warn(
      { ...name },
      'removed an instance that asks for no more calls, because of NOSPACE',
    );
    throw new KvError('NO_SPACE', { detail, extra: { removed: true } });
  }

  /** Sets or clears fields of the override, and returns the updated key. */
  async patch(
    name: InstanceId,
    patch: InstancePatch,
    precondition: Precondition | undefined,
    call: CallOptions,
  ): Promise<Current & { readonly kv: KeyValue }> {
    for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
      const current = await this.#read(name, call);
      const { kv } = current;
      if (!kv) throw noSuchInstance(name);
      precondition?.(current);
      await this.#context.yieldToParse?.(kv, call);
      const before = decodeStored(kv.value);
      if (!before) throw malformed(name);
      const lasting = await readOverride(this.#context, name, call);
      const override: InstanceOverride = Object.fromEntries(
        Object.entries({ ...lasting.override, ...patch }).filter(([, value]) => value !== null),
      );
      if (isSameOverride(override, before.override) && isSameOverride(override, lasting.override))
        return { ...current, kv };
      const isEmpty = Object.keys(override).length === 0;
      await this.#context.yieldToParse?.(kv, call);
      const value = withMembers(kv.value, { override: isEmpty ? undefined : override });
      const header = await this.#putIf(name, kv, { value, ignoreLease: true }, call, {
        also: lasting.unchanged,
        with: [storeOverrideOp(name, override)],
      });
      if (typeof header === 'string') continue;
      if (!before.override) await pruneOverrides(this.#context, this.#catalog, name, call);
      return { header, kv: { ...kv, value, version: kv.version + 1, modRevision: header.revision ?? 0 } };
    }
    throw conflict();
  }

  /** Clears the status of the override, whether or not the instance is registered. */
  async undrain(name: InstanceId, call: CallOptions): Promise<void> {
    const { override: { status, ...others } = {}, unchanged } = await readOverride(this.#context, name, call);
    if (status !== undefined) {
      const compare = [ifAbsent(instanceKey(name)), ...unchanged];
      const success = [storeOverrideOp(name, others)];
      if ((await this.#context.api.txn({ compare, success, failure: [] }, call)).succeeded) return;
    }
    await this.patch(name, { status: null }, undefined, call);
  }

  /** Clears the whole override, whether or not the instance is registered. */
  async restore(name: InstanceId, call: CallOptions): Promise<ResponseHeader> {
    const forgotten = await deleteOrphanedOverride(this.#context, name, call);
    if (forgotten) return forgotten;
    const { kv } = await this.#read(name, call);
    const lasting = await readOverride(this.#context, name, call);
    await this.#context.yieldToParse?.(kv, call);
    if (!kv || !withOverride(decodeStored(kv.value), lasting)?.override) {
      throw new KvError('NOT_FOUND', { detail: `there is no override for ${name.service}/${name.id}` });
    }
    if (!decodeStored(kv.value)) {
      return (await this.#context.api.deleteRange({ key: overrideKey(name) }, call)).header;
    }
    const nothing = { status: null, weight: null, tags: null };
    return (await this.patch(name, nothing, undefined, call)).header;
  }

  /** Deletes the registration, and revokes its lease unless other keys are attached. */
  async deregister(
    name: InstanceId,
    lease: bigint | undefined,
    precondition: Precondition | undefined,
    call: CallOptions,
  ): Promise<ResponseHeader> {
    for (let left = CAS_ATTEMPTS; left > 0; left--) {
      const current = await this.#read(name, call);
      const { kv } = current;
      if (!kv) throw noSuchInstance(name);
      precondition?.(current);
      const marked = (lease ?? kv.lease) === kv.lease ? await this.#markLeaving(name, kv, call) : undefined;
      // A newer document may be `up` again. But one that changes all the time must not prevent its deletion.
      const modRevision = precondition || left > 1 ? (marked ?? kv.modRevision) : undefined;
      const header = await this.#deleteIf(name, lease, modRevision, call);
      if (header !== 'conflict') return header;
    }
    throw conflict();
  }

  /**
   * Callers cannot tell a deletion from an expiry, and may go on calling an instance that expires while it is `up`. Such
   * an instance is therefore set to `draining` first. Returns its new revision, if it was.
   */
  async #markLeaving(name: InstanceId, kv: KeyValue, call: CallOptions): Promise<number | undefined> {
    await this.#context.yieldToParse?.(kv, call);
    const stored = decodeStored(kv.value);
    if (!stored || { ...stored, ...applying(stored, stored.override) }.status !== 'up') return undefined;
    try {
      await this.#context.yieldToParse?.(kv, call);
      const value = withMembers(kv.value, { status: 'draining' });
      const header = await this.#putIf(name, kv, { value, ignoreLease: true }, call);
      return typeof header === 'string' ? undefined : (header.revision ?? 0);
    } catch (error) {
      // A full store or an oversized document must not keep the instance from being deleted.
      this.#context.log.debug({ err: error, service: name.service }, 'could not mark an instance as leaving');
      return undefined;
    }
  }

  async #deleteIf(
    name: InstanceId,
    lease: bigint | undefined,
    modRevision: number | undefined,
    call: CallOptions,
  ): Promise<ResponseHeader | 'conflict'> {
    const key = instanceKey(name);
    const compare: Compare[] = lease === undefined ? [] : [ifLease(key, lease)];
    if (modRevision !== undefined) compare.push(ifModRevision(key, modRevision));
    const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key, prevKv: true } }];
    const failure: RequestOp[] = [{ type: 'range', range: { key, keysOnly: true } }];
    const result = await this.#context.api.txn({ compare, success, failure }, call);
    const response = result.responses[0];
    const kv =
      response?.type === 'deleteRange'
        ? response.deleteRange.prevKvs[0]
        : response?.type === 'range'
          ? response.range.kvs[0]
          : undefined;
    if (!kv) throw noSuchInstance(name);
    if (modRevision !== undefined && kv.modRevision !== modRevision) return 'conflict';
    if (lease !== undefined && kv.lease !== lease) throw takenOver(name, kv.lease);
    if (!result.succeeded) return 'conflict';
    if (mayHaveCheck(kv)) await unindex(this.#context, name, 0, call);
    if (kv.lease !== 0n) await revokeUnused(this.#context, kv.lease, call);
    return result.header;
  }

  async #read(name: InstanceId, call: CallOptions): Promise<Current> {
    const key = instanceKey(name);
    const { header, kvs } = await this.#context.api.range({ key }, call);
    await this.#context.yieldToDecode?.(kvs[0], call);
    return { header, kv: kvs[0] };
  }

  /** A repeated registration may be its owner's only renewal. Unless it names its lease, it may be another client's. */
  #readForOwner(
    name: InstanceId,
    wanted: bigint | undefined,
    precondition: Precondition | undefined,
    call: CallOptions,
  ): Promise<{
    readonly current: Current;
    readonly lasting: StoredOverride;
    readonly listed: StoredInstance | undefined;
  }> {
    // The two reads share one read index. If both fail, the error about the instance is the one to report.
    const instance = this.#read(name, call);
    const override = readOverride(this.#context, name, call);
    override.catch(() => {});
    const read = instance.then(async (current) => {
      precondition?.(current);
      const lasting = await override;
      await this.#context.yieldToParse?.(current.kv, call);
      return { current, lasting, listed: current.kv && decodeStored(current.kv.value) };
    });
    return wanted === undefined ? read : renewingIfLate(this.#context, instanceKey(name), wanted, call, read);
  }

  /** Renews and returns the current lease if the registration can keep it. */
  async #keptLease(
    kv: KeyValue,
    before: StoredInstance | undefined,
    wanted: bigint | undefined,
    ttlSeconds: number,
    call: CallOptions,
  ): Promise<Held | undefined> {
    // A lease's TTL is fixed, so a new TTL needs a new lease. If the caller names a longer one, `#grant` checks it.
    const isNamedAndShort = wanted !== undefined && (before?.ttl ?? ttlSeconds) < ttlSeconds;
    if (before?.ttl !== ttlSeconds && !isNamedAndShort) return undefined;
    const renewed = await this.#context.api.leaseKeepAlive({ id: kv.lease }, call);
    return renewed.ttlSeconds > 0 ? { lease: kv.lease, ttlSeconds: renewed.ttlSeconds } : undefined;
  }

  /** If the caller's chosen lease exists already, this is taken for a retry and the lease is renewed. */
  async #grant(
    name: InstanceId,
    wanted: bigint | undefined,
    ttlSeconds: number,
    call: CallOptions,
    pauseMs = REVOKE_PAUSE_MS,
  ): Promise<Held> {
    const { api, clock, prng } = this.#context;
    const id = wanted ?? implicitLeaseId(prng, instanceKey(name));
    try {
      const granted = await api.leaseGrant({ id, ttlSeconds }, call);
      return { lease: granted.id, ttlSeconds: granted.ttlSeconds };
    } catch (error) {
      if (wanted === undefined || KvError.from(error).code !== 'LEASE_EXISTS') throw error;
      const renewed = await api.leaseKeepAlive({ id: wanted }, call);
      // A longer lease may come from somebody who guessed the id, and would keep a dead instance registered.
      if (
        renewed.ttlSeconds > ttlSeconds &&
        renewed.ttlSeconds > (await this.#grantedTtl(name, ttlSeconds, call))
      ) {
        const detail =
          `leaseId: lease ${idToHex(wanted)} already exists with a TTL of ${renewed.ttlSeconds} s, not ${ttlSeconds} s: ` +
          `choose another id, omit it, or, if the lease is yours, send "ttl": ${renewed.ttlSeconds}`;
        throw new KvError('LEASE_EXISTS', { detail });
      }
      if (renewed.ttlSeconds > 0) return { lease: wanted, ttlSeconds: renewed.ttlSeconds };
      // An expired lease still accepts keys, and takes them along when the leader revokes it. A revoke from here would
      // not help, because the leader's could then follow the new grant.
      if (pauseMs > REVOKE_PAUSE_MS_MAX || call.caller?.aborted) throw notRevokedYet(wanted);
      await sleep(clock, pauseMs);
      return this.#grant(name, wanted, ttlSeconds, call, 2 * pauseMs);
    }
  }

  /** A store raises a short TTL to its own minimum, and only a grant shows what that is. */
  async #grantedTtl(name: InstanceId, ttlSeconds: number, call: CallOptions): Promise<number> {
    const trial = await this.#grant(name, undefined, ttlSeconds, call);
    await revokeUnused(this.#context, trial.lease, call);
    return trial.ttlSeconds;
  }

  async #putIf(
    name: InstanceId,
    kv: KeyValue | undefined,
    write: Omit<PutRequest, 'key'>,
    call: CallOptions,
    more: { readonly also?: readonly Compare[]; readonly with?: readonly RequestOp[] } = {},
  ): Promise<ResponseHeader | 'conflict' | 'lease gone'> {
    const key = instanceKey(name);
    try {
      const success = [{ type: 'put', put: { key, ...write } } as const, ...(more.with ?? [])];
      const compare = [ifModRevision(key, kv?.modRevision), ...(more.also ?? [])];
      const result = await this.#context.api.txn({ compare, success, failure: [] }, call);
      return result.succeeded ? result.header : 'conflict';
    } catch (error) {
      if (KvError.from(error).code === 'LEASE_NOT_FOUND') return 'lease gone';
      throw error;
    }
  }
}

/**
 * Whether a registration comes from the present owner. One that names no lease is recognized by its address, and only
 * if the gateway chose the lease. Anybody else must get another lease, which the former owner's heartbeats do not renew.
 */
function isOwner(
  put: InstancePut,
  wanted: bigint | undefined,
  kv: KeyValue | undefined,
  before: StoredInstance | undefined,
): boolean {
  if (!kv || wanted !== undefined) return kv !== undefined && wanted === kv.lease;
  return isAt(put, before) && isImplicitLease(kv.lease, kv.key);
}

/** The override's own key wins over the copy in the document, which the owner may have rewritten. */
function withOverride(
  stored: StoredInstance | undefined,
  { override }: StoredOverride,
): StoredInstance | undefined {
  return override ? { status: 'up', health: 'unknown', ...stored, override } : stored;
}

function wantsCalls(stored: StoredInstance): boolean {
  return isServing({ ...stored, ...applying(stored, stored.override) });
}
