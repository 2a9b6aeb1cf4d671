/** Turns errors into the problem documents of `/v1` (RFC 9457). */
import { abridged } from '@muster/base';
import { KvError, type Problem } from '@muster/contract';
import { headerMap, type Reply } from './reply.ts';

const RETRY_AFTER_SECONDS = '1';
/** A request can have several violations, so each gets less room than the `detail`. */
const VIOLATION_CHARS_MAX = 200;
/** A longer path is left out of a problem, because a part of it would name something else. */
const INSTANCE_CHARS_MAX = 1024;

/** `instance` is the request's path. Texts may quote the client's input, so long ones are abridged. */
export function toProblem(
  thrown: unknown,
  about: { readonly instance?: string; readonly requestId?: string } = {},
): Problem {
  const error = KvError.from(thrown);
  const { instance } = about;
  const words = error.code.toLowerCase().replaceAll('_', ' ');
  return {
    type: `urn:muster:problem:${error.code.toLowerCase().replaceAll('_', '-')}`,
    title: words.charAt(0).toUpperCase() + words.slice(1),
    status: error.row.http,
    detail: abridged(error.detail ?? error.message),
    ...(instance === undefined || instance.length > INSTANCE_CHARS_MAX ? {} : { instance }),
    code: error.code,
    grpcCode: error.row.grpc,
    retryable: error.row.retryable,
    ...error.extra,
    ...(about.requestId === undefined ? {} : { requestId: about.requestId }),
  };
}

/** `headers` extend or replace the default headers. */
export function problemResponse(
  thrown: unknown,
  about: { readonly instance?: string; readonly requestId?: string },
  headers: Readonly<Record<string, string>> = {},
): Reply {
  const problem = toProblem(thrown, about);
  const retry = problem.status === 429 || problem.status === 503;
  return {
    body: [JSON.stringify(problem)],
    status: problem.status,
    headers: headerMap({
      'content-type': 'application/problem+json',
      'cache-control': 'no-store',
      ...(retry ? { 'retry-after': RETRY_AFTER_SECONDS } : {}),
      ...(problem.status === 401 ? { 'www-authenticate': 'Bearer' } : {}),
      ...headers,
    }),
  };
}

export type Violation = {
  /** The part of the request: path, query, header or body. */
  readonly in: string;
  /** A JSON pointer into that part. */
  readonly pointer: string;
  /** Completes the sentence "expected …". */
  readonly expected: string;
  /** Tells a newer client that the server lacks the name, and not that the value is bad. */
  readonly code?: 'UNKNOWN_FIELD' | 'UNKNOWN_PATH';
};

export function badRequest(detail: string, errors?: readonly Violation[]): KvError {
  const short = errors?.map((violation) => ({
    ...violation,
    pointer: abridged(violation.pointer, VIOLATION_CHARS_MAX),
    expected: abridged(violation.expected, VIOLATION_CHARS_MAX),
  }));
  return new KvError('BAD_REQUEST', { detail, ...(short && { extra: { errors: short } }) });
}
