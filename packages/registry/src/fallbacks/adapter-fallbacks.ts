/**
 * Learns from the network what the store does not say, on behalf of clients that cannot: which expired instances still run,
 * and which addresses a host name has. packages/registry/DESIGN.md explains the design.
 */
import { getScheduler } from '@muster/admission';
import { type Steps, waitAtMost } from '@muster/base';
import { hostAndPort } from '@muster/contract';
import type { Confirm, KnownInstance, PortProbe } from '@muster/services';
import type { Overlay, OverlayProvider, Sources } from '../cache/overlay.ts';
import { type ServiceState, Snapshot } from '../catalog/snapshot.ts';
import { isSameList } from '../catalog/sorted-list.ts';
import { ServerSession } from '../election/session.ts';
import type { RegistryContext } from '../store/context.ts';
import type { Credentials } from '../store/login.ts';
import { ExpiredInstances } from './expired-instances.ts';
import { HostNames, RESOLVE_MS, type Resolve } from './host-names.ts';

/** These functions must keep to the networks that the operator has allowed. */
export type Network = { readonly probe: PortProbe; readonly confirm: Confirm; readonly resolve: Resolve };

type Options = {
  readonly probe: PortProbe;
  readonly confirm: Confirm;
  /** Without it, host names stay as they are. */
  readonly resolve?: Resolve | undefined;
  /** A stand-alone gateway needs these if the cluster has users. */
  readonly credentials?: Credentials | undefined;
};

/** A change is held back for at most this long, first for the news of expiries and then for new names. */
const PATIENCE_MS = 400;
const STEP_INSTANCES = 256;
/** About the length of an instance as JSON. */
const SUSPECT_BYTES = 512;
const NEEDS_NO_LOOKUP = /^(?:[\d.]+|localhost)$|:/;

/** Works from its construction until `close`. Give it to `ServiceCache.useOverlays`. */
export class AdapterFallbacks implements OverlayProvider {
  readonly context: RegistryContext;
  readonly expired: ExpiredInstances;
  readonly hosts: HostNames | undefined;
  /** The listeners of each `<namespace>/<service>`. */
  readonly listeners = new Map<string, Set<() => void>>();

  constructor(context: RegistryContext, sources: Sources, { probe, confirm, resolve, credentials }: Options) {
    const session = new ServerSession(context, credentials);
    this.context = context;
    this.hosts = resolve && new HostNames(resolve, context.clock);
    this.expired = new ExpiredInstances(session, sources, { probe, confirm }, (ns, service) => {
      for (const name of [service, '*'])
        for (const listener of this.listeners.get(`${ns}/${name}`) ?? []) listener();
    });
  }

  open(ns: string, service: string, onChange: () => void): Overlay {
    return new FallbackOverlay(this, ns, service, onChange);
  }

  reconnected(): void {
    this.expired.unwatch();
  }

  close(): void {
    this.expired.close();
  }
}

type Parts = {
  readonly registered: Snapshot;
  readonly suspects: readonly (readonly KnownInstance[])[];
  readonly hosts: ReadonlyMap<string, readonly string[]>;
};

class FallbackOverlay implements Overlay {
  readonly #fallbacks: AdapterFallbacks;
  readonly #ns: string;
  readonly #service: string;
  readonly #onChange: () => void;
  #last: (Parts & { readonly states: readonly ServiceState[]; readonly snapshot: Snapshot }) | undefined;
  #names: readonly string[] = [];
  #appliedAtMs = Number.NEGATIVE_INFINITY;
  #isAwaitingNames = false;

  constructor(fallbacks: AdapterFallbacks, ns: string, service: string, onChange: () => void) {
    this.#fallbacks = fallbacks;
    this.#ns = ns;
    this.#service = service;
    this.#onChange = onChange;
    const key = `${ns}/${service}`;
    fallbacks.listeners.set(key, (fallbacks.listeners.get(key) ?? new Set()).add(onChange));
  }

  get refreshMs(): number | undefined {
    return this.#names.length > 0 ? RESOLVE_MS : undefined;
  }

  async apply(registered: Snapshot, changedAt: number): Promise<Snapshot> {
    const { context, expired } = this.#fallbacks;
    const last = this.#last;
    const isChanged = last?.registered.services.digest !== registered.services.digest;
    if (isChanged) await this.#awaitExpiries(changedAt);
    const suspects = expired.list(this.#ns, this.#service);
    const kept = !isChanged && last && isSameList(suspects, last.suspects) ? last : undefined;
    const scheduler = getScheduler(context.clock);
    const states = kept?.states ?? (await scheduler.run(addSuspects(registered.states, suspects)));
    // Only the adapters that read a single service need addresses.
    if (!kept && this.#fallbacks.hosts && this.#service !== '*')
      this.#names = await scheduler.run(listHostNames(states));
    const hosts = await this.#resolve();
    if (kept && isSameList([...hosts.values()], [...kept.hosts.values()])) return kept.snapshot;
    const isPlain = suspects.length === 0 && hosts.size === 0;
    const snapshot = isPlain ? registered : Object.assign(new Snapshot(states), { hosts });
    this.#last = { registered, suspects, hosts, states, snapshot };
    return snapshot;
  }

  close(): void {
    const { listeners } = this.#fallbacks;
    const key = `${this.#ns}/${this.#service}`;
    listeners.get(key)?.delete(this.#onChange);
    if (listeners.get(key)?.size === 0) listeners.delete(key);
  }

  /** Otherwise a service whose instances have just expired would look empty for a moment. */
  async #awaitExpiries(revision: number): Promise<void> {
    const { context, expired } = this.#fallbacks;
    const untilMs = context.clock.nowMs() + PATIENCE_MS;
    for (let leftMs = PATIENCE_MS; leftMs > 0; leftMs = untilMs - context.clock.nowMs()) {
      const news = expired.awaitRevision(revision);
      if (!news) return;
      await waitAtMost(context.clock, leftMs, news);
    }
  }

  /** Waits for names that are new here, or were last looked up long ago. Other lookups are reported when they have ended. */
  async #resolve(): Promise<Map<string, readonly string[]>> {
    const { context, hosts } = this.#fallbacks;
    if (!hosts) return new Map();
    const nowMs = context.clock.nowMs();
    const isStale = nowMs - this.#appliedAtMs > 2 * RESOLVE_MS;
    this.#appliedAtMs = nowMs;
    const awaited: Promise<void>[] = [];
    const others: Promise<void>[] = [];
    for (const name of this.#names) {
      const lookup = hosts.refresh(name, `${this.#ns}/${this.#service}`);
      if (lookup) (isStale || !this.#last?.hosts.has(name) ? awaited : others).push(lookup);
    }
    if (awaited.length > 0) await waitAtMost(context.clock, PATIENCE_MS, Promise.all(awaited));
    const found = new Map(this.#names.map((name) => [name, hosts.get(name) ?? NO_ADDRESSES]));
    if (awaited.length + others.length > 0 && !this.#isAwaitingNames) {
      this.#isAwaitingNames = true;
      void Promise.all([...awaited, ...others]).then(() => {
        this.#isAwaitingNames = false;
        if ([...found].some(([name, addresses]) => hosts.get(name) !== addresses)) this.#onChange();
      });
    }
    return found;
  }
}

const NO_ADDRESSES: readonly string[] = [];

function* listHostNames(states: readonly ServiceState[]): Steps<string[]> {
  const names = new Set<string>();
  for (const [i, { value }] of (states[0]?.instances ?? []).entries()) {
    const host = hostAndPort(value)?.host;
    if (host !== undefined && !NEEDS_NO_LOOKUP.test(host)) names.add(host);
    if (i % STEP_INSTANCES === STEP_INSTANCES - 1) yield;
  }
  return [...names];
}

/** All users share the result, so that adapters encode a service once. */
const merged = new WeakMap<
  readonly KnownInstance[],
  { readonly from: ServiceState | undefined; readonly state: ServiceState }
>();

function* addSuspects(
  states: readonly ServiceState[],
  lists: Parts['suspects'],
): Steps<readonly ServiceState[]> {
  if (lists.length === 0) return states;
  const byName = new Map(states.map((state) => [state.summary.value.name, state]));
  for (const suspects of lists) {
    const name = suspects[0]?.service as string;
    const from = byName.get(name);
    let last = merged.get(suspects);
    if (!last || last.from !== from) {
      last = { from, state: mergeState(name, from, suspects) };
      merged.set(suspects, last);
    }
    byName.set(name, last.state);
    yield;
  }
  return [...byName.keys()].sort().map((name) => byName.get(name) as ServiceState);
}

const NO_STATE = { instances: [], overrides: [], healthy: 0, checked: 0, isDrained: false, bytes: 0 };

/** The counts of the summary stay those of the registered instances. */
function mergeState(
  name: string,
  from: ServiceState | undefined,
  suspects: readonly KnownInstance[],
): ServiceState {
  const ids = new Set(from?.instances.map(({ value }) => value.id));
  const added = suspects
    .filter(({ id }) => !ids.has(id))
    .map((value) => {
      const { modRevision } = value;
      return {
        value,
        bytes: SUSPECT_BYTES,
        checksum: (4 * modRevision + (value.unconfirmed ? 2 : Number(value.trusted ?? 0))) | 0,
        modRevision,
      };
    });
  const value = { name, instances: 0, serving: 0, status: {}, health: {} };
  const base = from ?? { ...NO_STATE, summary: { value, bytes: 0, checksum: 0, modRevision: 0 } };
  const { summary, instances, bytes } = base;
  return {
    ...base,
    summary: {
      ...summary,
      checksum: added.reduce((sum, entry) => (sum + entry.checksum) | 0, summary.checksum),
    },
    instances: [...instances, ...added].sort((a, b) => (a.value.id < b.value.id ? -1 : 1)),
    bytes: bytes + added.length * SUSPECT_BYTES,
  };
}
