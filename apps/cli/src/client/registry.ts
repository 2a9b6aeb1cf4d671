/** Reaches the registry through the SDK, with the endpoints, certificates and login of the flags. */
import { MusterError, type ProblemLike } from '@muster/contract/client';
import { type MemberEndpoint, parseEndpoint } from '@muster/etcd-client/endpoint';
import { type ApiRequest, type ApiResponse, send } from '@muster/sdk/admin';
import { type CoreClient, createCommandTransport, createCoreClient } from '@muster/sdk/core-client';
import { callTimeoutMs, type Globals } from '../flags/globals.ts';
import { badArgs, CommandFailure, Exit } from '../process/failure.ts';
import type { Io } from '../process/io.ts';
import { skipWasmOptimization } from '../process/wasm.ts';
import { type ConnectSpec, loadTls, parseAddress } from './connect.ts';

/** The SDK's messages for a person begin with this text. Its other messages are for a program's log. */
const WARNING_PREFIX = 'Muster: ';
const CHECK_ENDPOINTS =
  'Check --endpoints and the flags for TLS. This command speaks HTTP, so if a member has --listen-client-http-urls, name those URLs';

/** A request has failed. `problem` is the server's answer, if a server has refused the request. */
class RegistryFailure extends CommandFailure {
  readonly problem: ProblemLike | undefined;

  constructor(message: string, problem?: ProblemLike) {
    const isRefusedLogin = problem?.code === 'AUTH_FAILED' || problem?.code === 'AUTH_NO_PASSWORD_USER';
    super(message, isRefusedLogin ? Exit.BAD_CONNECTION : Exit.ERROR);
    this.problem = problem;
  }
}

/** Returns the server's answer, if the error is its refusal of a request. */
export const findProblem = (error: unknown): ProblemLike | undefined =>
  error instanceof RegistryFailure ? error.problem : undefined;

/** Whether the registry has refused a request with this code. */
export const isRefusedWith = (error: unknown, code: string): boolean => findProblem(error)?.code === code;

/** Whether a request that has failed so may succeed later. */
export function isOutage(error: unknown): boolean {
  const status = Number((error instanceof RegistryFailure && error.problem?.status) || 503);
  return status >= 500 || status === 429;
}

export type RegistryClient = Pick<CoreClient, 'client' | 'restClient'> & {
  /** Sends a request within --command-timeout. Rejects with a `RegistryFailure`. */
  send<T>(request: ApiRequest<T>): Promise<ApiResponse<T>>;
  /** Works like `send` with a single attempt, for a loop that reports outages. The server may hold the request for `waitMs`. */
  poll<T>(request: ApiRequest<T>, waitMs?: number): Promise<ApiResponse<T>>;
  /** Runs a call of the SDK that has no deadline of its own, with a signal that --command-timeout fires. Rejects as `send` does. */
  limit<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T>;
  close(): Promise<void>;
};

/** `namespace` applies to all requests. Throws a `CommandFailure` for a bad endpoint or a file that cannot be read. */
export async function connectRegistry(
  spec: ConnectSpec,
  call: { readonly globals: Globals; readonly io: Io; readonly signal: AbortSignal },
  namespace?: string,
): Promise<RegistryClient> {
  const { insecureSkipVerify, ...pems } = loadTls(spec) ?? {};
  const { endpoints, socketPath } = toSdkEndpoints(spec);
  const timeoutMs = callTimeoutMs(call.globals['command-timeout']);
  const warn = (text: string) => {
    if (text.startsWith(WARNING_PREFIX)) call.io.err(`Warning: ${text.slice(WARNING_PREFIX.length)}\n`);
  };
  const core = createCoreClient(
    {
      endpoints,
      timeout: `${timeoutMs}ms`,
      allowCleartextPassword: call.globals['allow-cleartext-password'],
      logger: { info() {}, warn },
      ...(namespace && { namespace }),
      ...(spec.credentials && { auth: spec.credentials }),
    },
    createCommandTransport,
    { ...pems, rejectUnauthorized: !insecureSkipVerify, ...(socketPath && { socketPath }) },
    { refusal: (port) => spec.refusal?.(endpoints.find((url) => url.endsWith(`:${port}`)) ?? '') },
  );
  skipWasmOptimization();
  const { client, restClient } = core;
  const fail = async (error: unknown): Promise<never> => {
    throw error instanceof MusterError && !call.signal.aborted ? await explainError(error, core) : error;
  };
  return {
    client,
    restClient,
    send: (request) => send(client, request, { signal: call.signal }).catch(fail),
    poll: (request, waitMs = 0) =>
      send(client, request, { signal: call.signal, timeout: timeoutMs + waitMs, retry: false }).catch(fail),
    limit: (work) =>
      work(AbortSignal.any([call.signal, AbortSignal.timeout(Math.min(timeoutMs, 2 ** 31 - 1))])).catch(fail),
    close: client.close,
  };
}

/**
 * Turns endpoints in etcd's syntax, whose default port is 2379, into URLs. The SDK's connections all go to the same Unix
 * socket or all over TCP, so the first endpoint decides.
 */
function toSdkEndpoints(spec: ConnectSpec): { readonly endpoints: string[]; readonly socketPath?: string } {
  try {
    const parsed = spec.endpoints.map((endpoint) => parseEndpoint(parseAddress(endpoint, spec)));
    const [first] = parsed;
    const toUrl = ({ secure, authority }: MemberEndpoint) => `${secure ? 'https' : 'http'}://${authority}`;
    if (first?.socketPath) return { endpoints: [toUrl(first)], socketPath: first.socketPath };
    return { endpoints: parsed.filter(({ socketPath }) => !socketPath).map(toUrl) };
  } catch (error) {
    throw badArgs((error as Error).message);
  }
}

async function explainError(error: MusterError, core: CoreClient): Promise<RegistryFailure> {
  const { code, status, problem, endpoint = core.restClient.endpoints.pick() } = error;
  if (status === 404 && !problem?.code)
    return new RegistryFailure(
      `${endpoint} does not serve Muster's API under /v1, which this command needs. If it is etcd, start ` +
        `"musterd gateway --endpoints ${endpoint}", and give the gateway's URL as --endpoints`,
      { status },
    );
  if (problem?.code) return new RegistryFailure(String(problem.detail ?? problem.title), problem);
  if (code !== 'DEADLINE' && code !== 'ABORTED')
    return new RegistryFailure(status ? error.message : `${error.message}. ${CHECK_ENDPOINTS}`, { status });
  // A login or a registration that is still being retried hides the cause, such as a certificate that is not trusted.
  const { cause, remedy } = await core.diagnoseEndpoint(endpoint);
  return new RegistryFailure(
    `no answer within --command-timeout: ${endpoint} ${cause}. ${remedy} ${CHECK_ENDPOINTS}`,
  );
}
