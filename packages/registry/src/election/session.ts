import { type Log, sleep, throttleWarnings } from '@muster/base';
import { isRefusal, KvError } from '@muster/contract';
import type { EtcdCallOptions, RangeRequest, TxnRequest } from '@muster/kv';
import { REGISTRY_PREFIX } from '@muster/services';
import type { RegistryContext } from '../store/context.ts';
import { type Credentials, StoreLogin } from '../store/login.ts';

const TIMEOUT_MS = 3000;
const WARN_EVERY_MS = 60_000;
/** The pause after a failure, and after a refusal that has been repeated, which only an operator can mend. */
const RETRY_MS = { failed: 1000, refused: 5000 };
/** A server that is starting has no leader for a while, which is not worth a warning. */
const QUIET_FAILURES = 2;
const CHECKS_REMEDY = `set --health-check-user to a user with readwrite on the prefix ${REGISTRY_PREFIX}`;

/** How a server's own work, such as its health checks, reaches the store and the log. */
export class ServerSession {
  readonly context: RegistryContext;
  /** Logs each message at most once a minute. */
  readonly warn: Log['warn'];
  readonly #login: StoreLogin;
  readonly #internal: boolean;
  readonly #remedy: string;

  /** Without credentials, calls have the server's own permissions. `remedy` says what to do if the store refuses them. */
  constructor(context: RegistryContext, credentials: Credentials | undefined, remedy = CHECKS_REMEDY) {
    this.#remedy = remedy;
    this.context = context;
    this.warn = throttleWarnings(context.log, context.clock, 1, WARN_EVERY_MS);
    this.#login = new StoreLogin(context, credentials);
    this.#internal = credentials === undefined;
  }

  call<T>(send: (options: EtcdCallOptions) => Promise<T>, timeoutMs = TIMEOUT_MS): Promise<T> {
    return this.#login.call((options) => send({ ...options, internal: this.#internal, timeoutMs }));
  }

  range(request: RangeRequest, timeoutMs?: number) {
    return this.call((call) => this.context.api.range(request, call), timeoutMs);
  }

  txn(request: TxnRequest) {
    return this.call((call) => this.context.api.txn(request, call));
  }

  /** Returns the options for a watch, which ends if its member is cut off. */
  watchOptions(): Promise<EtcdCallOptions> {
    return this.call(async ({ timeoutMs: _, ...options }) => ({ ...options, requireLeader: 'lasting' }));
  }

  /** Logs that a call has failed, with the remedy if the store refused it. */
  failed(message: string, thrown: unknown): void {
    const error = KvError.from(thrown);
    this.warn(
      { error: error.detail ?? error.message },
      isRefusal(error) ? `${message}: ${this.#remedy}` : message,
    );
  }

  /** Runs `attempt` again and again until the signal fires. Failures that go on are logged with `message`. */
  async repeat(message: string, signal: AbortSignal, attempt: () => Promise<void>): Promise<void> {
    for (let failures = 0; !signal.aborted;) {
      try {
        await attempt();
        failures = 0;
      } catch (error) {
        const isLasting = ++failures > QUIET_FAILURES;
        if (isLasting && !signal.aborted) this.failed(message, error);
        await sleep(
          this.context.clock,
          RETRY_MS[isLasting && isRefusal(error) ? 'refused' : 'failed'],
          signal,
        );
      }
    }
  }
}
