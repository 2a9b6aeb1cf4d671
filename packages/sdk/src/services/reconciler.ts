import { backoffDelayMs, type Chance, type Clock, type Timer } from '@muster/base';
import {
  DEFAULT_NAMESPACE,
  INSTANCE_HEALTHS,
  type InstancePut,
  idToHex,
  type KvEvent,
  type KvItem,
  type RegistrationResult,
  toLaneNamespace,
} from '@muster/contract';
import { servicesPrefix } from '@muster/services';
import { closedError, type MusterError, toMusterError } from '../core/errors.ts';
import { Listeners, type Logger, type Off } from '../core/events.ts';
import {
  CALL_TIMEOUT_MS,
  DEREGISTER_TIMEOUT_MS,
  FIRST_HEALTH_MS,
  LEAVE_WAIT_MS,
  REGISTER_BACKOFF,
  REGISTER_TIMEOUT_MS,
} from '../core/limits.ts';
import { checkEvent } from '../core/options.ts';
import type { KeepAliveManager, KeptLease } from '../leases/keep-alive.ts';
import { LeaseSession } from '../leases/lease-session.ts';
import type { Connection } from '../transport/connection.ts';
import { JSON_HEADERS, parseJsonBody, type RestClient } from '../transport/rest-client.ts';
import { CONSOLE } from '../transport/slow-call-warnings.ts';
import { KV_SHAPE } from '../watch/item-shapes.ts';
import { WatchSubscription } from '../watch/subscription.ts';
import {
  type InstanceDocument,
  type RegistrationAction,
  type RegistrationInput,
  RegistrationSession,
  type RegistrationState,
} from './registration-session.ts';

export type RegistrationEvent = {
  /** The new state of the registration. */
  readonly state: RegistrationState;
  /** Why the state changed, as text for a log. */
  readonly cause: string;
};

export type Health = 'passing' | 'warning' | 'critical' | 'unknown';
/** Finds an instance's health. Everybody who may read the service sees the `reason`, or the message of what it throws. */
export type HealthFunction = () => HealthResult | Promise<HealthResult>;
type HealthResult =
  | Health
  | {
      /** The instance's health. Callers avoid a `critical` instance. */
      readonly health: Health;
      /** Why the instance has this health. Default: no reason. */
      readonly reason?: string | undefined;
    };

export type RegistrarOptions = {
  readonly restClient: RestClient;
  /** Returns a connection that has room for another subscription. */
  readonly pickConnection: () => Connection;
  readonly keepAlive: KeepAliveManager;
  readonly clock: Clock;
  readonly prng: Chance;
  readonly logger: Logger;
  /** Gets the warnings that must be seen. Default: the console. */
  readonly warnings?: Logger | undefined;
  readonly namespace: string | undefined;
  readonly randomId: () => bigint;
};

export type Desired = {
  readonly name: string;
  readonly id: string;
  readonly ttlSeconds: number;
  readonly document: InstanceDocument;
  readonly health?: HealthFunction;
  /** Default: a third of the ttl, and a second until the first pass. */
  readonly healthIntervalMs?: number;
};

type Waiter = { readonly version: number; readonly done: PromiseWithResolvers<void> };

/** Connects a `RegistrationSession`, which makes the decisions, to requests, timers, the keep-alive manager and a watch. */
export class Reconciler {
  readonly name: string;
  readonly id: string;
  /** The error of the last put, or `undefined` if it succeeded. */
  lastError: MusterError | undefined;
  /** Resolves when the registry has accepted or denied the watch of the key, or the instance has left. */
  readonly watched: PromiseWithResolvers<void> = Promise.withResolvers();
  /** The connection that watches the instance's key, from the first put on. A permanent instance has none. */
  declare connection: Connection | undefined;
  /** Whether leaving keeps the instance in the registry. */
  protected isKept: boolean;
  readonly #options: RegistrarOptions;
  readonly #session: RegistrationSession;
  readonly #listeners = new Listeners<RegistrationEvent>();
  #watch: WatchSubscription<KvItem, KvEvent> | undefined;
  readonly #actions: RegistrationAction[] = [];
  readonly #noMorePuts = new AbortController();
  #waiters: Waiter[] = [];
  #kept: KeptLease | undefined;
  #timer: Timer | undefined;
  #healthTimer: Timer | undefined;
  #firstTimer: Timer | undefined;
  #watchTimer: Timer | undefined;
  #watchFailures = 0;
  /** The instance has a health check, whose results have all been `critical` so far. */
  #isStarting: boolean | undefined;
  /** The registry repeats its warning with every put. */
  #warning: string | undefined;
  #left: PromiseWithResolvers<void> | undefined;

  constructor(desired: Desired, options: RegistrarOptions) {
    this.name = desired.name;
    this.id = desired.id;
    this.#options = options;
    const isPermanent = desired.document.permanent === true;
    this.isKept = isPermanent;
    const newLeaseId = () => (isPermanent ? '0' : idToHex(options.randomId()));
    if (isPermanent) this.watched.resolve();
    this.#session = new RegistrationSession({ ...desired, prng: options.prng, newLeaseId });
    const start = () => {
      if (this.#session.version === 0) this.#handle({ type: 'change', part: {} });
    };
    if (desired.health) {
      this.#isStarting = true;
      // The first put waits briefly for the first check, which usually saves a second one.
      this.#checkHealth(desired.health, desired.ttlSeconds * 1000, desired.healthIntervalMs);
      this.#firstTimer = options.clock.schedule(FIRST_HEALTH_MS, start);
    } else start();
  }

  get leaseId(): string {
    return this.#session.leaseId;
  }

  get desired(): InstanceDocument {
    return this.#session.desired;
  }

  get state(): RegistrationState {
    return this.#session.state;
  }

  on(event: 'state', listener: (event: RegistrationEvent) => void): Off {
    checkEvent('a registration', event, 'state');
    return this.#listeners.add(listener);
  }

  /** Resolves at the next confirmation that covers all changes so far. Rejects on a refusal, or if the instance leaves first. */
  nextConfirmation(): Promise<void> {
    if (this.#left) return Promise.reject(closedError('the registration'));
    const done = Promise.withResolvers<void>();
    this.#waiters.push({ version: this.#session.version, done });
    return done.promise;
  }

  change(part: Partial<InstanceDocument>): Promise<void> {
    this.#handle({ type: 'change', part });
    return this.nextConfirmation();
  }

  /** Deregisters for good. It never rejects: if the registry does not respond within `timeoutMs`, the lease expires instead. */
  leave(timeoutMs = DEREGISTER_TIMEOUT_MS): Promise<void> {
    if (!this.#left) {
      this.#left = Promise.withResolvers();
      for (const timer of [this.#healthTimer, this.#firstTimer, this.#watchTimer])
        if (timer) this.#options.clock.cancel(timer);
      this.#watch?.close();
      this.watched.resolve();
      this.#handle({ type: 'leave', timeoutMs });
    }
    return this.#left.promise;
  }

  /** A state listener may call back into this method. The shared queue keeps the actions in order when it does. */
  #handle(input: RegistrationInput): void {
    this.#actions.push(...this.#session.handle(input, this.#options.clock.nowMs()));
    for (let action = this.#actions.shift(); action; action = this.#actions.shift()) this.#perform(action);
  }

  #perform(action: RegistrationAction): void {
    const { clock, keepAlive } = this.#options;
    switch (action.type) {
      case 'put':
        return void this.#put(action.body);
      case 'delete':
        return void this.#delete(action.timeoutMs);
      case 'timer':
        if (this.#timer) clock.cancel(this.#timer);
        if (action.delayMs === undefined) return;
        this.#timer = clock.schedule(action.delayMs, () => this.#handle({ type: 'timer' }));
        return;
      case 'keep-lease':
        return this.#keep(action.leaseId, action.ttlMs, action.sentAtMs);
      case 'drop-lease':
        return keepAlive.remove(action.leaseId);
      case 'settle':
        return this.#settle(action.version, action.error);
      case 'state':
        return this.#announce(
          action.state,
          this.isKept && this.#left ? 'left in the registry' : action.cause,
        );
    }
  }

  async #put(body: InstancePut): Promise<void> {
    // Callers fall back on an instance that is `critical`, but never on one that is `starting`.
    if (this.#isStarting && body.status === 'up') body = { ...body, status: 'starting' };
    let outcome: RegistrationInput;
    try {
      const response = await this.#options.restClient.call(
        {
          method: 'POST',
          path: this.#path(),
          headers: {
            ...JSON_HEADERS,
            'x-timeout': `${REGISTER_TIMEOUT_MS}ms`,
          },
          body: JSON.stringify(body),
          repeat: 'safe',
          // A drain waits only briefly for this put.
          hedgeDelayMs: body.status === 'draining' ? LEAVE_WAIT_MS / 2 : undefined,
        },
        { signal: this.#noMorePuts.signal, timeout: CALL_TIMEOUT_MS },
      );
      const { modRevision, ttl, warning } = parseJsonBody<RegistrationResult & { ttl: number }>(response);
      if (warning && warning !== this.#warning)
        (this.#options.warnings ?? CONSOLE).warn(`Muster: ${this.name}: ${warning}`);
      this.#warning = warning;
      const epoch = response.header('x-store-epoch');
      if (epoch) this.#handle({ type: 'epoch', epoch });
      this.lastError = undefined;
      outcome = { type: 'put-done', rev: modRevision, ttlMs: ttl * 1000, repeated: response.repeated };
    } catch (thrown) {
      const error = toMusterError(thrown);
      if (!this.#left) {
        if (error.problem?.removed) (this.#options.warnings ?? CONSOLE).warn(`Muster: ${error.message}`);
        else if (!this.lastError) this.#warn('registering failed; retrying', error);
        this.lastError = error;
      }
      outcome = { type: 'put-failed', error };
    }
    // The watch begins after the first put, so that its socket can take over that connection.
    // A permanent instance that an operator has removed is not restored.
    if (!this.#left && !body.permanent) this.#watch ??= this.#watchOwnKey();
    this.#handle(outcome);
  }

  async #delete(timeoutMs: number): Promise<void> {
    this.#noMorePuts.abort();
    if (this.isKept) return this.#handle({ type: 'delete-done' });
    try {
      await this.#options.restClient.call(
        {
          method: 'DELETE',
          path: `${this.#path()}?leaseId=${this.leaseId}${this.#session.desired.lane?.replace(/^/, '&lane=') ?? ''}`,
          repeat: 'safe',
          accept: ['NOT_FOUND', 'INSTANCE_EXPIRED', 'CONFLICT', 'LEASE_NOT_FOUND'],
          // This leaves time to try other members if the first one hangs.
          hedgeDelayMs: timeoutMs / 3,
        },
        { timeout: timeoutMs },
      );
    } catch (thrown) {
      return this.#handle({ type: 'delete-done', error: toMusterError(thrown) });
    }
    this.#handle({ type: 'delete-done' });
  }

  #keep(id: string, ttlMs: number, sentAtMs: number): void {
    if (this.#kept?.id === id && !this.#kept.session.lost)
      return this.#options.keepAlive.confirm(this.#kept, sentAtMs, ttlMs);
    this.#kept = {
      id,
      session: new LeaseSession(ttlMs, sentAtMs),
      onLost: (reason) => this.#handle({ type: 'lease-lost', reason }),
      onDoubt: (reason) => this.#handle({ type: 'lease-doubted', reason }),
    };
    this.#options.keepAlive.add(this.#kept);
  }

  #settle(upTo: number, error: MusterError | undefined): void {
    this.#waiters = this.#waiters.filter(({ version, done }) => {
      if (version > upTo) return true;
      if (error) done.reject(error);
      else done.resolve();
      return false;
    });
  }

  #announce(state: RegistrationState, cause: string): void {
    const fields = { service: this.name, instance: this.id, state, cause };
    this.#options.logger[state === 'lost' ? 'warn' : 'info'](`registration ${state}`, fields);
    this.#listeners.emit({ state, cause });
    if (state !== 'gone') return;
    this.#listeners.clear();
    this.#left?.resolve();
  }

  #watchOwnKey(): WatchSubscription<KvItem, KvEvent> {
    const { pickConnection, clock, prng, warnings = CONSOLE, namespace = DEFAULT_NAMESPACE } = this.#options;
    const key = servicesPrefix(toLaneNamespace(namespace, this.#session.desired.lane), this.name) + this.id;
    const selection = { kv: { key, keysOnly: true } };
    const connection = (this.connection ??= pickConnection());
    return new WatchSubscription(
      { connection, clock, selection, shape: KV_SHAPE, snapshot: true, keepItems: false },
      {
        onBatch: (batch) => {
          const { epoch, rev } = batch.at;
          const change = batch.changes.at(-1);
          this.#watchFailures = 0;
          this.watched.resolve();
          this.#handle({ type: 'epoch', epoch });
          if (change?.type === 'put') {
            this.#handle({ type: 'key-written', rev: change.item.modRevision, leaseId: change.item.lease });
          } else if (change || (batch.synced && this.#watch?.size === 0)) {
            this.#handle({ type: 'key-missing', rev });
          }
          this.#watch?.consumed(batch);
        },
        // Meanwhile renewals still reveal a lost lease, but not a lost key.
        onFailed: (error) => {
          this.#watch?.close();
          this.watched.resolve();
          if (this.#left || error.code === 'CLOSED') return;
          if (this.#watchFailures === 0 && error.status === 403) {
            const result = `will not be restored if it is deleted: ${error.message}`;
            warnings.warn(`Muster: ${this.name}/${this.id} ${result}. Let this user read ${key}`);
          }
          const delayMs = backoffDelayMs(REGISTER_BACKOFF, this.#watchFailures++, prng);
          this.#watchTimer = clock.schedule(delayMs, () => (this.#watch = this.#watchOwnKey()));
        },
      },
    );
  }

  /**
   * A check counts as `critical` if it throws, returns something other than a health, or hangs for a whole ttl. The next
   * check starts only after it has returned.
   */
  #checkHealth(check: HealthFunction, ttlMs: number, everyMs?: number): void {
    const { clock } = this.#options;
    const report = (health: Health, reason?: unknown) => {
      this.#isStarting &&= health === 'critical';
      // A reason may differ at every check, and every write wakes all callers.
      if (health === this.#session.desired.health) return;
      const healthReason =
        reason &&
        [...`${reason}`]
          .slice(0, 500)
          .join('')
          .replace(/\p{Cs}/gu, '?');
      this.#handle({ type: 'change', part: { health, healthReason } as Partial<InstanceDocument> });
    };
    const late = clock.schedule(ttlMs, () => report('critical', 'the health check hangs'));
    this.#healthTimer = late;
    Promise.resolve()
      .then(check)
      .then((result): [Health, unknown] => {
        const { health = result, reason } = Object(result);
        if (INSTANCE_HEALTHS.includes(health)) return [health, reason || undefined];
        return ['critical', `the health check returned ${health}`];
      })
      .catch((error): [Health, unknown] => ['critical', `the health check threw ${error?.message ?? error}`])
      .then((found) => {
        clock.cancel(late);
        if (this.#left) return;
        report(...found);
        const pauseMs = everyMs ?? (this.#isStarting ? FIRST_HEALTH_MS : ttlMs / 3);
        this.#healthTimer = clock.schedule(pauseMs, () => this.#checkHealth(check, ttlMs, everyMs));
      });
  }

  #path(): string {
    return `/v1/services/${encodeURIComponent(this.name)}/instances/${encodeURIComponent(this.id)}`;
  }

  #warn(message: string, error: MusterError): void {
    this.#options.logger.warn(message, { service: this.name, instance: this.id, error: error.message });
  }
}
