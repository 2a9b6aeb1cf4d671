/** The ways to the store, as one kind of client each: what is asked and answered is what the checker understands. */
import { Agent, request } from 'undici';
import type { Call } from '../../../suites/model/ask.ts';
import type { Action, Answer, Compare } from '../../../suites/model/history.ts';

/** `refused`: certainly without effect. `unknown`: it may have taken effect, or may still. */
export type Outcome = Answer | 'refused' | 'unknown';

export interface Door {
  readonly name: string;
  /** Never rejects. */
  execute(call: Call): Promise<Outcome>;
  close(): Promise<void>;
}

export const CALL_TIMEOUT_MS = 4_000;

/** Answers of Muster that promise that nothing was done, as its own SDK takes them. */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set([
  'NO_LEADER',
  'NOT_LEADER',
  'TOO_MANY_REQUESTS',
  'RATE_LIMITED',
  'LEARNER_UNSUPPORTED',
  'DISK_FULL',
  'DISK_FAILED',
  'TOO_MANY_OPEN_FILES',
]);

export function isWithoutEffect(code: string | undefined): boolean {
  return code !== undefined && WITHOUT_EFFECT.has(code);
}

/** A call that changes nothing, whatever becomes of it. */
export function isRead({ success, failure = [] }: Call): boolean {
  return [...success, ...failure].every(({ type }) => type === 'get');
}

/** The condition of a call that does one thing to the key that it compares, or nothing. */
export function conditional({
  compare = [],
  success,
  failure = [],
}: Call): readonly [Compare, Action] | undefined {
  const [only] = compare;
  const [action] = success;
  if (compare.length !== 1 || success.length !== 1 || failure.length > 0 || !only || !action)
    return undefined;
  return only.key === action.key ? [only, action] : undefined;
}

export type HttpAnswer = {
  readonly status: number;
  readonly headers: Record<string, unknown>;
  readonly text: string;
};

/** HTTP on connections of its own; what cannot have been sent answers 'refused', what got lost 'unknown'. */
export class Http {
  readonly #agent = new Agent({ connect: { timeout: 1_500 }, pipelining: 1, connections: 2 });

  async ask(
    url: string,
    options: {
      readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
      readonly body?: string;
      readonly headers?: Readonly<Record<string, string>>;
      readonly timeoutMs?: number;
    },
  ): Promise<HttpAnswer | 'refused' | 'unknown'> {
    const { timeoutMs = CALL_TIMEOUT_MS, ...rest } = options;
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      const { statusCode, headers, body } = await request(url, { ...rest, dispatcher: this.#agent, signal });
      return { status: statusCode, headers, text: await body.text() };
    } catch (error) {
      const { code } = error as { code?: string };
      return code === 'ECONNREFUSED' || code === 'UND_ERR_CONNECT_TIMEOUT' ? 'refused' : 'unknown';
    }
  }

  close(): Promise<void> {
    return this.#agent.destroy();
  }
}
