import { type Timer, waitAtMost } from '@muster/base';
import { type HealthCheck, INSTANCE_FIELD_NAMES, type InstancePut, idToHex } from '@muster/contract';
import { abortable } from '../core/abort.ts';
import { type Duration, durationMs, formatDuration } from '../core/duration.ts';
import { MusterError } from '../core/errors.ts';
import type { Off } from '../core/events.ts';
import type { FirstReads } from '../core/first-reads.ts';
import { DEREGISTER_TIMEOUT_MS, LEAVE_WAIT_MS, REGISTRATION_TTL, WAIT_WARN_MS } from '../core/limits.ts';
import { checkOptions, checkWatchable } from '../core/options.ts';
import { ttlSeconds } from '../leases/leases.ts';
import type { Connection } from '../transport/connection.ts';
import { CONSOLE, type SlowCallWarnings } from '../transport/slow-call-warnings.ts';
import {
  type Desired,
  type Health,
  type HealthFunction,
  Reconciler,
  type RegistrarOptions,
  type RegistrationEvent,
} from './reconciler.ts';
import type { InstanceDocument, RegistrationState } from './registration-session.ts';
import {
  checkName,
  type DiscoverOptions,
  discover,
  type InternalView,
  type ServiceView,
} from './service-view.ts';

/** These fields of a registration stay as they are while it lasts. */
const FIXED_FIELDS = [
  'ttl',
  'leaseId',
  'health',
  'lane',
  'permanent',
  'check',
  'warmup',
  'loadProbes',
] as const;

/** The fields of an instance that `update` can change. */
export type InstanceDescription = Readonly<Omit<InstanceDocument, 'tags' | (typeof FIXED_FIELDS)[number]>> & {
  /** Up to 64 labels that callers can filter by, such as `['canary']`. Default: none. */
  readonly tags?: readonly string[];
};

/** Give either `url`, or `address` and `port`. */
export type RegisterOptions = InstanceDescription & {
  /** The name of the service. */
  readonly name: string;
  /** Names this instance within its service. Default: chosen at random. */
  readonly id?: string;
  /** Only the requests in this lane reach the instance. The namespace must allow lanes. Default: the client's lane, if it has one. */
  readonly lane?: string;
  /** How long the registry keeps the instance without a renewal, from 2 s to 24 h. Default: 15 s. */
  readonly ttl?: Duration;
  /**
   * Slow start: the time in which the instance's share of the calls rises from a tenth to its weight, from 1 s to 24 h.
   * Default: no slow start.
   */
  readonly warmup?: Duration;
  /** Whether the instance answers load probes. Default: true with a `server` of `node:http` or `node:https`, which then does. */
  readonly loadProbes?: boolean;
  /**
   * Registers without a lease. The instance outlasts the client and the process, until the registration is drained or closed,
   * or an operator removes it. Give it an `id`, so that the next start replaces it. Default: false.
   */
  readonly permanent?: boolean;
  /** A health check that the registry runs. Default: none. */
  readonly check?: HealthCheck;
  /**
   * A function is called periodically; the result is published when it changes. If it throws or takes longer than the ttl, the
   * health is `critical`. The instance is `starting` until the first result that is not `critical`. Default: `unknown`, which
   * gets calls.
   */
  readonly health?: Health | HealthFunction;
  /** The time between health checks. Default: a third of the ttl, and a second while the instance is `starting`. */
  readonly healthInterval?: Duration;
  /** Cancels the registration if it is not confirmed yet. By default `register` waits indefinitely. */
  readonly signal?: AbortSignal;
};

/** An instance that the client keeps registered until it is drained or closed. */
export interface Registration extends AsyncDisposable {
  /** The name of the service. */
  readonly name: string;
  /** Names the instance within its service. */
  readonly id: string;
  /** This is `lost` after a ttl without a confirmed renewal, until the client has registered again. */
  readonly state: RegistrationState;
  /** The current lease. A lost lease is replaced by one with a new id. A permanent instance has the lease `0`. */
  readonly leaseId: string;
  readonly lastError: MusterError | undefined;
  /** Resolves when the registry has confirmed the change. */
  update(part: InstanceDescription): Promise<void>;
  /**
   * Marks the instance as `draining`, then deregisters it. It never rejects: if the delete fails, the lease expires
   * instead.
   */
  drain(): Promise<void>;
  /** Calls `listener` whenever `state` changes, until the returned function is called. */
  on(event: 'state', listener: (event: RegistrationEvent) => void): Off;
  /** Deregisters like `drain`, and cuts short a drain in progress. */
  close(): Promise<void>;
}

/** A registration with a hook for the platform's shutdown steps. */
export interface InternalRegistration
  extends Registration,
    Pick<Reconciler, 'change' | 'leave' | 'desired' | 'connection'> {
  /** `meanwhile` runs between marking and deregistering. Its signal fires if the registration is closed. */
  drain(meanwhile?: (cut: AbortSignal) => Promise<void>): Promise<void>;
}

export interface Services {
  /**
   * Registers an instance and resolves at the first confirmation. It retries through outages, and rejects if the
   * registry refuses.
   */
  register(options: RegisterOptions): Promise<Registration>;
  /** Returns a live view of a service once the first snapshot is complete. `payments-*` selects all services that begin so, and `*` all. */
  discover(name: string, options?: DiscoverOptions): Promise<ServiceView>;
}

export interface InternalServices extends Services {
  /** `begun` receives the registration before it is confirmed. An operator may register an address without a port, as for DNS. */
  register(
    options: RegisterOptions,
    begun?: (registration: InternalRegistration) => void,
    isPortOptional?: boolean,
  ): Promise<InternalRegistration>;
  discover(name: string, options?: DiscoverOptions): Promise<InternalView>;
}

type ServicesOptions = RegistrarOptions & {
  /** The functions to run when the client closes. */
  readonly closers: Set<() => Promise<void>>;
  readonly slowCalls: SlowCallWarnings;
  readonly connection: Connection;
  readonly firstReads: FirstReads;
};

/** Returns the fields of the OpenAPI document except the omitted fields, as option names for `checkOptions`. */
function listFields<Omitted extends keyof InstancePut>(omitted: readonly Omitted[]) {
  const names = INSTANCE_FIELD_NAMES.filter((name) => !omitted.includes(name as Omitted));
  return Object.fromEntries(names.map((name) => [name, 1])) as Record<Exclude<keyof InstancePut, Omitted>, 1>;
}

/** The option names, for `checkOptions`. */
export const REGISTER_OPTIONS = {
  ...listFields(['leaseId']),
  name: 1,
  id: 1,
  healthInterval: 1,
  signal: 1,
} as const;

export function createServices(options: ServicesOptions): InternalServices {
  return {
    register: async (what, begun, isPortOptional) =>
      calledHere(`register(${JSON.stringify(what.name)})`, register(what, options, begun, isPortOptional)),
    discover: async (name, filter = {}) => {
      checkWatchable(name, filter);
      const call = `discover(${JSON.stringify(name)})`;
      const view = discover(name, filter, options).then((loaded) => warnIfStale(name, loaded, options));
      return options.firstReads.guard(calledHere(call, options.slowCalls.track(call, view)));
    },
  };
}

/** Calls by name have no `stale` to look at. A lost connection has its own warning. */
function warnIfStale(
  name: string,
  view: InternalView,
  { clock, connection, warnings = CONSOLE }: ServicesOptions,
): InternalView {
  let timer: Timer | undefined;
  let wasOpen = true;
  const check = () => {
    const { stale } = view;
    const isOpen = connection.status.state === 'open';
    // A socket that has just come back needs time to catch up.
    const isSettled = isOpen && wasOpen;
    wasOpen = isOpen;
    if (!isSettled) timer = clock.schedule(WAIT_WARN_MS, check);
    else if (stale)
      warnings.warn(
        `Muster: the instances of ${name} are not up to date, so calls may go to former ones: ${stale.cause}`,
      );
  };
  view.on('stale', (stale) => {
    if (stale && stale.cause !== 'closed') timer ??= clock.schedule(WAIT_WARN_MS, check);
    else if (timer) {
      clock.cancel(timer);
      timer = undefined;
    }
  });
  return view;
}

/** Creates the `CLOSED` error in advance, so that its stack trace points to the call that lacks an `await`. */
function calledHere<T>(call: string, answer: Promise<T>): Promise<T> {
  const closed = new MusterError('CLOSED', `${call}: the client was closed. Is an await missing?`);
  return answer.catch((error) => {
    throw error instanceof MusterError && error.code === 'CLOSED' ? closed : error;
  });
}

async function register(
  what: RegisterOptions,
  options: ServicesOptions,
  begun?: (registration: InternalRegistration) => void,
  isPortOptional = false,
): Promise<InternalRegistration> {
  const { name, id, ttl = REGISTRATION_TTL, warmup, healthInterval, signal, ...description } = what;
  checkName(name);
  checkOptions('services.register', what, REGISTER_OPTIONS);
  const hasAddress = what.address !== undefined && (what.port !== undefined || isPortOptional);
  // An instance that is not up may learn its URL later.
  const isUp = (what.status ?? 'up') === 'up';
  if (what.url === undefined && !hasAddress && isUp) {
    const expected = 'expected url, or address and port, so that the instance can be called';
    throw new MusterError('BAD_REQUEST', `register ${name}: ${expected}`);
  }
  const registration = new ReconciledRegistration(
    {
      name,
      // An id, like a name, has at most 128 characters.
      id: id ?? `${name.slice(0, 119)}-${idToHex(options.randomId()).slice(-8)}`,
      ttlSeconds: ttlSeconds(ttl),
      document: { status: 'up', ...toDocument({ ...description, warmup: formatDuration(warmup, 'warmup') }) },
      ...(typeof what.health === 'function' && { health: what.health }),
      ...(healthInterval && { healthIntervalMs: durationMs(healthInterval, 'healthInterval') }),
    },
    options,
  );
  begun?.(registration);
  try {
    const call = `register(${JSON.stringify(name)})`;
    const confirmed = abortable(registration.nextConfirmation(), signal);
    await options.slowCalls.track(call, confirmed, () => registration.lastError);
    void options.slowCalls.track(`the watch of ${call}`, registration.watched.promise);
  } catch (error) {
    const closed = registration.close();
    // After an abort, the cleanup runs in the background, because the registry may be unreachable.
    if (!signal?.aborted) await closed;
    throw error;
  }
  return registration;
}

/** Copies the fields as they will be sent, without functions and `undefined`. */
const toDocument = (fields: object): InstanceDocument => JSON.parse(JSON.stringify(fields));

/** Adds the public methods of a registration to its reconciler. */
class ReconciledRegistration extends Reconciler implements InternalRegistration {
  readonly #options: ServicesOptions;
  readonly #close = () => (this.isKept ? this.leave() : this.close());
  #leaving: Promise<void> | undefined;
  readonly #cut = new AbortController();

  constructor(desired: Desired, options: ServicesOptions) {
    super(desired, options);
    this.#options = options;
    options.closers.add(this.#close);
  }

  async update(part: InstanceDescription): Promise<void> {
    checkOptions('update', part, listFields(FIXED_FIELDS));
    const changed = this.change(toDocument(part));
    const call = `update of ${this.name}/${this.id}`;
    return this.#options.slowCalls.track(call, changed, () => this.lastError);
  }

  drain(meanwhile?: (cut: AbortSignal) => Promise<void>): Promise<void> {
    this.#leaving ??= this.#leave(meanwhile);
    return this.#leaving;
  }

  /** Cuts short a drain in progress. */
  close(): Promise<void> {
    this.#cut.abort();
    this.#leaving ??= this.#leave();
    return this.#leaving;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #leave(meanwhile?: (cut: AbortSignal) => Promise<void>): Promise<void> {
    const { clock, closers } = this.#options;
    const sinceMs = clock.nowMs();
    // If a registration fails, the key may be that of an earlier one.
    this.isKept &&= this.state === 'registering';
    await this.#mark();
    const leftMs = DEREGISTER_TIMEOUT_MS - (clock.nowMs() - sinceMs);
    await meanwhile?.(this.#cut.signal);
    await this.leave(leftMs);
    closers.delete(this.#close);
  }

  /** Sets the status to `draining`, which tells watchers that the coming deletion is deliberate. */
  async #mark(): Promise<void> {
    const { state } = this;
    if (state !== 'registered' && state !== 'lost') return;
    const marked = this.change({ status: 'draining' }).catch(() => {});
    // A lost registration must not come back as `up`, but its confirmation is not worth waiting for.
    if (state === 'registered') await waitAtMost(this.#options.clock, LEAVE_WAIT_MS, marked);
  }
}
