/** Finds the services of a namespace that a user may read, if the user may not read the whole namespace. */
import { binaryString, compareBytes, keyAfter, prefixEnd, waitAtMost } from '@muster/base';
import { isRefusal, isServiceName, KvError, unless } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, Permission } from '@muster/kv';
import { serviceSpan } from '@muster/services';
import type { RegistryContext } from '../store/context.ts';
import type { StoreLogin } from '../store/login.ts';

/** The services to read for a list of a namespace. */
export type Readable = {
  /** Sorted names, or only `*`. Reading a listed service may still be refused, if the permission covers only a part of it or has gone. */
  readonly names: readonly string[];
  /** A revision at which the list had the same names already, or 0 for `*`. */
  readonly changedAt: number;
};

export const WHOLE_NAMESPACE: Readable = { names: ['*'], changedAt: 0 };

type Span = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

type ReadableOptions = {
  readonly ns: string;
  readonly user: string;
  readonly login: StoreLogin;
  /** Reads the whole namespace as the user. */
  readonly readAll: () => Promise<unknown>;
};

/** The names are looked up again after this time, or later if there are so many that the store would notice the load. */
const PAUSE_MS = { least: 1000, perName: 10 };
/** A reader waits this long for a new list if an older list is known. */
const PATIENCE_MS = 400;
const TIMEOUT_MS = 3000;
/** The limit on the names in a list. Each name costs a read here, and a watch in the cache. */
const NAMES_MAX = 2000;
const SLASH = 0x2f;

/** Lists the services that a user's roles cover. Every call is made as that user, so this also works in a gateway without a user of its own. */
export class ReadableServices {
  readonly #context: RegistryContext;
  readonly #options: ReadableOptions;
  #state: Readable | KvError | undefined;
  #dueAtMs = 0;
  #isAway = false;
  #refreshing: Promise<void> | undefined;

  constructor(context: RegistryContext, options: ReadableOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Whether the user has meanwhile been permitted the whole namespace. */
  get isWhole(): boolean {
    return this.#state === WHOLE_NAMESPACE;
  }

  /** See `ServiceCache.listReadable`. */
  async read(source: string | undefined, isConsistent: boolean): Promise<Readable> {
    const { clock } = this.#context;
    if (isConsistent) await this.#refreshing;
    if (isConsistent || clock.nowMs() >= this.#dueAtMs) {
      const refreshed = (this.#refreshing ??= this.#refresh(source));
      if (isConsistent || this.#known === undefined) await refreshed;
      else if (!this.#isAway)
        this.#isAway = !(await waitAtMost(
          clock,
          PATIENCE_MS,
          refreshed.then(() => true),
        ));
    }
    if (this.#known === undefined) throw this.#state;
    return this.#known;
  }

  get #known(): Readable | undefined {
    return this.#state instanceof KvError ? undefined : this.#state;
  }

  async #refresh(source: string | undefined): Promise<void> {
    const { login, readAll } = this.#options;
    try {
      const list = (call: EtcdCallOptions) => this.#list({ ...call, timeoutMs: TIMEOUT_MS });
      const isWhole = await unless('PERMISSION_DENIED', readAll());
      this.#state = isWhole ? WHOLE_NAMESPACE : await login.call(list, source);
      this.#isAway = false;
    } catch (error) {
      this.#isAway = !isRefusal(error);
      if (!this.#isAway || this.#known === undefined) this.#state = KvError.from(error);
    }
    const pauseMs = Math.max(PAUSE_MS.least, PAUSE_MS.perName * (this.#known?.names.length ?? 0));
    this.#dueAtMs = this.#context.clock.nowMs() + pauseMs;
    this.#refreshing = undefined;
  }

  async #list(call: EtcdCallOptions): Promise<Readable> {
    const { api } = this.#context;
    const { ns, user } = this.#options;
    const { header, roles } = await api.userGet({ name: user }, call);
    const whole = serviceSpan(ns, '*');
    const spans: Span[] = [];
    for (const role of roles)
      for (const permission of (await api.roleGet({ role }, call)).permissions)
        spans.push(...intersect(permission, whole));
    if (spans.length === 0) throw new KvError('PERMISSION_DENIED');
    const found = new Set<string>();
    let revision = header.revision ?? 0;
    for (const span of spans) revision = Math.max(revision, await findNames(api, ns, span, found, call));
    const names = [...found].sort();
    const known = this.#known;
    const isSame = known !== undefined && known.changedAt <= revision && known.names.join() === names.join();
    return isSame ? known : { names, changedAt: revision };
  }
}

/** Returns the part of `whole` that a permission lets its user read, unless the permission is for a single key. */
function intersect({ type, key, rangeEnd }: Permission, whole: Span): Span[] {
  if (type === 'write' || !rangeEnd?.length) return [];
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const from = compareBytes(key, whole.key) > 0 ? key : whole.key;
  const to = !isOpen && compareBytes(rangeEnd, whole.rangeEnd) < 0 ? rangeEnd : whole.rangeEnd;
  return compareBytes(from, to) < 0 ? [{ key: from, rangeEnd: to }] : [];
}

/** Adds the services in a span to `names`, by reading one key of each service. Returns the revision of the last read, or 0. */
async function findNames(api: EtcdApi, ns: string, span: Span, names: Set<string>, call: EtcdCallOptions) {
  const start = serviceSpan(ns, '*').key.length;
  const first = { rangeEnd: span.rangeEnd, limit: 1, keysOnly: true, uncounted: true, serializable: true };
  let from = span.key;
  let revision = 0;
  for (let reads = 0; compareBytes(from, span.rangeEnd) < 0; reads++) {
    // If a span begins at a service's prefix, the service is listed even while it is empty, so that its first instance shows at once.
    let key: Uint8Array | undefined = from;
    if (reads > 0 || from.indexOf(SLASH, start) !== from.length - 1) {
      const { header, kvs } = await api.range({ ...first, key: from }, call);
      key = kvs[0]?.key;
      revision = header.revision ?? 0;
    }
    if (key === undefined) break;
    const end = key.indexOf(SLASH, start);
    const name = end < 0 ? '' : binaryString(key.subarray(start, end));
    if (isServiceName(name)) names.add(name);
    from = end < 0 ? keyAfter(key) : prefixEnd(key.subarray(0, end + 1));
    if (Math.max(names.size, reads) <= NAMES_MAX) continue;
    const detail = `a list of the services that a user may read has at most ${NAMES_MAX}: permit the whole namespace`;
    throw new KvError('PERMISSION_DENIED', { detail });
  }
  return revision;
}
