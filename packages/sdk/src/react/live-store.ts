import type { Timer } from '@muster/base';
import { MusterError, toMusterError } from '../core/errors.ts';
import { Listeners, type Off } from '../core/events.ts';
import { WAIT_WARN_MS } from '../core/limits.ts';
import { SOCKET_CONTEXTS, type SocketContext } from '../watch/socket-context.ts';

/** What a hook returns. The object stays the same until one of its fields changes. */
export type LiveResult<T> = {
  /** This is `undefined` until the first answer. After that it keeps its last value through any failure. */
  readonly data: T | undefined;
  /** Whether the hook has neither data nor an error yet. A server always renders this state. */
  readonly isLoading: boolean;
  /** Whether `data` may be outdated, because the watch is interrupted. */
  readonly isStale: boolean;
  /** A refusal, or the cause of an interruption that has lasted 3 s. It goes away when a retry succeeds. */
  readonly error: MusterError | undefined;
};

export const LOADING: LiveResult<never> = {
  data: undefined,
  isLoading: true,
  isStale: false,
  error: undefined,
};

/**
 * Returns a function that fills a result without data with the data that it has seen last, as stale. React ends the subscriptions
 * below a hidden `<Activity>` but keeps the components, which must find their data when they are shown again.
 */
export function keepData<T>(): (result: LiveResult<T>) => LiveResult<T> {
  let given: LiveResult<T> | undefined;
  let shown: LiveResult<T> = LOADING;
  return (result) => {
    if (result === given) return shown;
    given = result;
    const isLost = result.data === undefined && shown.data !== undefined;
    shown = isLost ? { ...result, data: shown.data, isLoading: false, isStale: true } : result;
    return shown;
  };
}

/** One subscription, as the store reads it. */
export type Source<T> = {
  /** `cause` says why the data is not current, and is empty if it is merely not there yet. */
  read(): { data: T | undefined; cause: string | undefined; error: MusterError | undefined };
  close(): void;
};

/** Subscribes, and calls `changed` whenever `read` may give something new, but never before it has returned. */
export type Open<T> = (context: SocketContext, changed: () => void) => Source<T>;

type Closable = { close(): Promise<void> };

/** Shares subscriptions among the hooks below one provider. Creating a store has no effect, so a render may do it. */
export class LiveStore {
  readonly #queries = new Map<string, Query<unknown>>();
  readonly #client: Closable | (() => Closable);
  #own: Closable | undefined;

  /** With a function, the store has a client of its own for as long as it has subscriptions. */
  constructor(client: Closable | (() => Closable)) {
    this.#client = client;
  }

  result<T>(id: string): LiveResult<T> {
    return (this.#queries.get(id)?.result ?? LOADING) as LiveResult<T>;
  }

  subscribe<T>(id: string, open: Open<T>, listener: () => void): Off {
    const query = this.#queries.get(id) ?? new Query<unknown>(() => this.#context(), open);
    this.#queries.set(id, query);
    query.users++;
    const off = query.listeners.add(listener);
    return () => {
      off();
      // StrictMode and a change of page subscribe again at once, and keep the subscription and the socket.
      if (--query.users === 0) setTimeout(() => this.#release(id, query));
    };
  }

  #context(): SocketContext {
    const given = this.#client;
    return SOCKET_CONTEXTS.get(
      typeof given === 'function' ? (this.#own ??= given()) : given,
    ) as SocketContext;
  }

  #release(id: string, query: Query<unknown>): void {
    if (query.users > 0 || this.#queries.get(id) !== query) return;
    this.#queries.delete(id);
    query.close();
    if (this.#queries.size > 0) return;
    void this.#own?.close();
    this.#own = undefined;
  }
}

/** Turns a subscription and the state of its socket into results. */
class Query<T> {
  result: LiveResult<T> = LOADING;
  users = 0;
  readonly listeners = new Listeners<void>();
  #live: { readonly context: SocketContext; readonly source: Source<T>; readonly off: Off } | undefined;
  /** This is set during an interruption, which becomes an error when the timer has run out. */
  #timer: Timer | undefined;
  #isOverdue = false;

  constructor(getContext: () => SocketContext, open: Open<T>) {
    const changed = () => this.#update();
    try {
      const context = getContext();
      this.#live = { context, source: open(context, changed), off: context.connection.onStatus(changed) };
      changed();
    } catch (thrown) {
      this.result = { ...LOADING, isLoading: false, error: toMusterError(thrown) };
    }
  }

  close(): void {
    const live = this.#live;
    this.#live = undefined;
    if (this.#timer) live?.context.clock.cancel(this.#timer);
    live?.off();
    live?.source.close();
  }

  #update(): void {
    if (!this.#live) return;
    const { context, source } = this.#live;
    const { data, cause, error: refusal } = source.read();
    const before = this.result;
    // A hidden page has closed its socket on purpose.
    this.#time(context, cause !== undefined && context.connection.status.state !== 'paused');
    let error = refusal ?? (this.#isOverdue ? (interruption(context, cause) ?? before.error) : undefined);
    if (error?.message === before.error?.message) error = before.error;
    const isStale = data !== undefined && cause !== undefined;
    if (data === before.data && error === before.error && isStale === before.isStale) return;
    this.result = { data, isLoading: data === undefined && !error, isStale, error };
    this.listeners.emit();
  }

  #time({ clock }: SocketContext, isInterrupted: boolean): void {
    if (isInterrupted) {
      this.#timer ??= clock.schedule(WAIT_WARN_MS, () => {
        this.#isOverdue = true;
        this.#update();
      });
    } else if (this.#timer) {
      clock.cancel(this.#timer);
      this.#timer = undefined;
      this.#isOverdue = false;
    }
  }
}

/** Returns `undefined` if nothing has failed, as while a large snapshot arrives. */
function interruption({ connection }: SocketContext, cause: string | undefined): MusterError | undefined {
  const failure = connection.lastFailure;
  if (failure?.problem) return MusterError.fromProblem(failure.problem);
  const text = failure ? `cannot connect to ${failure.endpoint}: ${failure.cause}` : cause;
  return text ? new MusterError('CONNECT_FAILED', text, { retryable: true }) : undefined;
}
