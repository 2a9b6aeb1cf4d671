/** Calls Muster's REST API, for what only a server knows. Members serve it at the port of their gRPC. */
import { once } from 'node:events';
import { type IncomingMessage, request as plain } from 'node:http';
import { type RequestOptions, request as secure } from 'node:https';
import { text } from 'node:stream/consumers';
import { orElse } from '@muster/base';
import type { LoginResult, Problem } from '@muster/contract';
import { type ClientCredentials, type ClientTls, parseEndpoint } from '@muster/etcd-client';
import { Exit, Failure } from '../process/failure.ts';

export type RestRequest = {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  /** Parameters that are `undefined` or empty are left out. */
  readonly query?: Readonly<Record<string, string | number | undefined>>;
  readonly body?: unknown;
  /** How long the server may hold the request, in addition to --command-timeout. */
  readonly waitMs?: number;
};

/** The server has answered with a problem. Without one, it does not serve this API, as etcd does not. */
export class RestFailure extends Failure {
  readonly problem: Problem | undefined;

  constructor(endpoint: string, problem: Problem | undefined) {
    const remedy = 'give --endpoints of a Muster member, or of a gateway in front of etcd';
    super(
      problem ? (problem.detail ?? problem.title) : `${endpoint} does not serve Muster's REST API: ${remedy}`,
    );
    this.problem = problem;
  }
}

/** Whether a request that has failed so may succeed later. */
export function isOutage(error: unknown): boolean {
  const { status = 503 } = (error instanceof RestFailure && error.problem) || {};
  return status >= 500 || status === 429;
}

type RestOptions = {
  readonly endpoints: readonly string[];
  readonly tls: ClientTls | undefined;
  readonly credentials: ClientCredentials | undefined;
  readonly refusal: ((url: string) => string | undefined) | undefined;
  readonly timeoutMs: number;
};

export class RestClient {
  readonly #options: RestOptions;
  #token: string | undefined;

  constructor(options: RestOptions) {
    this.#options = options;
  }

  /** Tries the endpoints in turn, so the request must be safe to repeat. Resolves with the parsed body, if any. */
  async send<T>(request: RestRequest, signal: AbortSignal): Promise<T> {
    let failure: unknown;
    for (const endpoint of this.#options.endpoints) {
      try {
        return await this.#sendLoggedIn<T>(endpoint, request, signal);
      } catch (error) {
        if (signal.aborted || (error instanceof RestFailure && (error.problem?.status ?? 0) < 500))
          throw error;
        const { cause, message } = error as Error;
        const why = `${endpoint} does not answer: ${cause instanceof Error ? cause.message : message}`;
        failure = error instanceof Failure ? error : new Failure(why, Exit.BAD_CONNECTION);
      }
    }
    throw failure;
  }

  async #sendLoggedIn<T>(endpoint: string, request: RestRequest, signal: AbortSignal): Promise<T> {
    const { credentials } = this.#options;
    const logIn = async () => {
      if (!credentials || 'token' in credentials) return;
      const login = { method: 'POST', path: '/v1/auth/login', body: { ...credentials } } as const;
      this.#token = await this.#exchange<LoginResult>(endpoint, login, signal).then(
        ({ token }) => token,
        (error) => (error.problem?.code === 'AUTH_NOT_ENABLED' ? '' : Promise.reject(error)),
      );
    };
    if (this.#token === undefined) await logIn();
    return this.#exchange<T>(endpoint, request, signal).catch(async (error) => {
      // A command that runs for long outlasts its token.
      if (error.problem?.status !== 401) throw error;
      await logIn();
      return this.#exchange<T>(endpoint, request, signal);
    });
  }

  async #exchange<T>(endpoint: string, request: RestRequest, stopped: AbortSignal): Promise<T> {
    const { method = 'GET', path, query = {}, body, waitMs = 0 } = request;
    const { tls: { insecureSkipVerify, ...pems } = {}, credentials, refusal, timeoutMs } = this.#options;
    const refused = refusal?.(endpoint);
    if (refused) throw new Failure(refused);
    const { target, host, secure: isSecure } = parseEndpoint(endpoint);
    const token = credentials && 'token' in credentials ? credentials.token : this.#token;
    const search = new URLSearchParams();
    for (const [name, value = ''] of Object.entries(query)) if (value !== '') search.set(name, String(value));
    const options: RequestOptions = {
      ...(host
        ? { host, port: target.slice(target.lastIndexOf(':') + 1) }
        : { socketPath: target.slice('unix:'.length) }),
      ...pems,
      rejectUnauthorized: !insecureSkipVerify,
      method,
      path: `${path}?${search.toString().replaceAll('%2C', ',')}`,
      headers: {
        ...(token && { authorization: `Bearer ${token}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      agent: false,
      signal: AbortSignal.any([stopped, AbortSignal.timeout(Math.min(timeoutMs + waitMs, 2 ** 31 - 1))]),
    };
    // A later error also ends the response.
    const sent = (isSecure ? secure : plain)(options).on('error', () => {});
    const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage];
    const received = await text(response);
    const parsed = orElse(() => JSON.parse(received), undefined);
    if ((response.statusCode ?? 500) < 300) return parsed;
    throw new RestFailure(endpoint, typeof parsed?.title === 'string' ? parsed : undefined);
  }
}
