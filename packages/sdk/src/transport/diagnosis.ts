import { type Clock, utf8Text } from '@muster/base';
import { MusterError, type ProblemLike } from '../core/errors.ts';
import { PROBE_TIMEOUT_MS } from '../core/limits.ts';
import type { SocketFailure } from './connection.ts';
import type { HttpResponse, Transport } from './transport.ts';

/** Tells a person why a member is not responding and how to fix it. */
export type Diagnosis = {
  /** Completes a sentence that starts with the endpoint. It ends with the error code, if there is one. */
  readonly cause: string;
  /** A full sentence that says what to do. */
  readonly remedy: string;
};

type Symptoms = {
  readonly endpoint: string;
  /** How the last socket to the endpoint ended. */
  readonly lastFailure: SocketFailure | undefined;
  /** The last error of the call that is being retried. */
  readonly error: MusterError | undefined;
  /** The platform's limit on event streams, if it has one and the client uses them at this endpoint. */
  readonly streamLimit?: string | undefined;
};

/** Turns a platform's network error into a diagnosis. */
export type Explain = (error: unknown, endpoint: string) => Diagnosis;

/** A diagnosis quotes at most this many bytes of a response. */
const QUOTED_MAX = 300;

export const PASS_UPGRADES =
  'A proxy must forward upgrades (nginx: proxy_http_version 1.1 and the headers Upgrade and Connection)';

const FROZEN = 'process may be frozen, or a firewall may block it.';
const MAJORITY = 'A majority of the members must be running and connected.';

/** The remedies for problems that a member reports, by code. */
const BY_PROBLEM: Readonly<Record<string, string>> = {
  AUTH_FAILED: 'Check name and password in `auth`, or in MUSTER_USER and MUSTER_PASSWORD.',
  USER_EMPTY: 'Use connect({ auth: { name, password } }), or MUSTER_USER and MUSTER_PASSWORD.',
  INVALID_AUTH_TOKEN: 'The token has ended, so `auth.token` must be a function that returns a new one.',
  PERMISSION_DENIED: 'The user needs a role that permits this.',
  NO_LEADER: MAJORITY,
  RATE_LIMITED: 'Watch a prefix instead of many keys, or raise --max-subscriptions.',
};

/**
 * Finds out why the client is still waiting for a member. A WebSocket seldom reveals why it failed to open, so this
 * probes `/version` and `/health` over HTTP. It never rejects.
 */
export async function diagnose(
  symptoms: Symptoms,
  transport: Transport,
  clock: Clock,
  explain: Explain,
): Promise<Diagnosis> {
  // A probe would tell no more than these, and add a connection to a member that may be overloaded.
  const { unreachable, isLate, opened, problem } = symptoms.lastFailure ?? {};
  if (problem) return diagnoseProblem(problem);
  if (unreachable) return explain(unreachable, symptoms.endpoint);
  if (isLate && !opened) return { cause: 'does not answer (ETIMEDOUT)', remedy: `Its ${FROZEN}` };
  const controller = new AbortController();
  const { signal } = controller;
  const timer = clock.schedule(PROBE_TIMEOUT_MS, () => controller.abort());
  const get = (path: string) =>
    transport.request({ method: 'GET', url: symptoms.endpoint + path, headers: {}, signal });
  let isThere = false;
  try {
    const wrong = diagnoseVersion(await get('/version'));
    if (wrong) return wrong;
    isThere = true;
    return symptoms.error?.problem
      ? diagnoseProblem(symptoms.error.problem)
      : (diagnoseHealth(await get('/health')) ?? (await diagnoseSymptoms(symptoms, get)));
  } catch (error) {
    if (signal.aborted) {
      const within = `within ${PROBE_TIMEOUT_MS / 1000} s (ETIMEDOUT)`;
      const { streamLimit } = symptoms;
      const opening = streamLimit ? `${streamLimit} ${PASS_UPGRADES}. Otherwise its` : 'Its';
      return isThere
        ? { cause: `is reachable, but cannot read its store ${within}`, remedy: MAJORITY }
        : {
            cause: `does not answer ${within}`,
            remedy: `${opening} ${FROZEN}`,
          };
    }
    return explain(error, symptoms.endpoint);
  } finally {
    clock.cancel(timer);
  }
}

/** Returns `undefined` if the response comes from a member that accepts this client. */
function diagnoseVersion({ status, body }: HttpResponse): Diagnosis | undefined {
  const text = utf8Text(body.subarray(0, QUOTED_MAX)).trim();
  if (status >= 200 && status < 300 && text.includes('"etcdserver"')) return undefined;
  // A member's refusal names the flag that fixes it.
  if (status === 403 || status === 421)
    return { cause: `refuses this client (${status})`, remedy: text || 'Check the proxy.' };
  if (status >= 500) {
    return {
      cause: `is not ready to serve (${status}${text.startsWith('<') || text === '' ? '' : `: ${text}`})`,
      remedy: 'See the log of the member, or of the proxy.',
    };
  }
  return {
    cause: `answers, but is not a member (${status})`,
    remedy: 'Name a member with `endpoints`.',
  };
}

/** Returns `undefined` if the member can serve. A member has no leader while it starts or while it is cut off. */
function diagnoseHealth({ status, body }: HttpResponse): Diagnosis | undefined {
  if (status !== 503) return undefined;
  const [, reason = ''] = /"reason":"([^"]*)/.exec(utf8Text(body.subarray(0, QUOTED_MAX))) ?? [];
  if (reason === 'RAFT NO LEADER')
    return { cause: 'is reachable, but its cluster has no leader', remedy: MAJORITY };
  return { cause: `is reachable, but not healthy: ${reason}`, remedy: 'See the log of the member.' };
}

/** Diagnoses from the client's last errors, because the member itself is healthy. */
async function diagnoseSymptoms(
  { lastFailure, error }: Symptoms,
  get: (path: string) => Promise<HttpResponse>,
): Promise<Diagnosis> {
  if (lastFailure && !lastFailure.opened) {
    if ((await get('/v1/status')).status === 404) {
      return {
        cause: 'is etcd, or hides /v1 (404)',
        remedy: "Put Muster's gateway in front of etcd; a proxy must forward /v1.",
      };
    }
    // A proxy that blocks WebSockets cannot be the cause, because event streams would have taken over.
    return { cause: 'is reachable again', remedy: 'The client retries within seconds.' };
  }
  const text = error?.message ?? lastFailure?.cause;
  return {
    cause: text === undefined ? 'is reachable, but has not answered yet' : `is reachable, but: ${text}`,
    remedy: 'See the log of the member.',
  };
}

function diagnoseProblem(problem: ProblemLike): Diagnosis {
  const { message, code } = MusterError.fromProblem(problem, 0);
  if (code === 'TOKEN_FAILED')
    return {
      cause: `needs a token, but ${message} (${code})`,
      remedy: 'Check that function and what it calls.',
    };
  const cause = `refuses the request: ${message} (${code})`;
  return { cause, remedy: BY_PROBLEM[code] ?? 'See the log of the member.' };
}
