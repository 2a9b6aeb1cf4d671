import { type Log, throttleWarnings } from '@muster/base';
import { isRefusal, KvError } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { type Credentials, Login } from '../cache/login.ts';
import { REGISTRY_PREFIX } from '../store/check-keys.ts';
import type { RegistryContext } from '../store/context.ts';

const TIMEOUT_MS = 3000;
const WARN_EVERY_MS = 60_000;

/** How a server's own work, such as its health checks, reaches the store and the log. */
export class Session {
  readonly context: RegistryContext;
  /** Logs each message at most once a minute. */
  readonly warn: Log['warn'];
  readonly #login: Login;
  readonly #internal: boolean;

  /** Without credentials, calls have the server's own permissions. */
  constructor(context: RegistryContext, credentials: Credentials | undefined) {
    this.context = context;
    this.warn = throttleWarnings(context.log, context.clock, 1, WARN_EVERY_MS);
    this.#login = new Login(context, credentials);
    this.#internal = credentials === undefined;
  }

  call<T>(send: (options: CallOptions) => Promise<T>, timeoutMs = TIMEOUT_MS): Promise<T> {
    return this.#login.call((options) => send({ ...options, internal: this.#internal, timeoutMs }));
  }

  /** Returns the options for a watch, which ends if its member is cut off. */
  watchOptions(): Promise<CallOptions> {
    return this.call(async ({ timeoutMs: _, ...options }) => ({ ...options, requireLeader: 'lasting' }));
  }

  /** Logs that a call has failed, with the remedy if the store refused it. */
  failed(message: string, thrown: unknown): void {
    const error = KvError.from(thrown);
    const remedy = `: set --health-check-user to a user with readwrite on the prefix ${REGISTRY_PREFIX}`;
    this.warn({ error: error.detail ?? error.message }, isRefusal(error) ? message + remedy : message);
  }
}
