import type { Problem } from '@muster/contract';
import { MusterError } from '@muster/sdk/browser';
import { isLeaderless } from './failover.ts';

const MAY_BE_APPLIED = ' The request may have been applied all the same.';
const NO_MAJORITY = 'This needs a majority of the members, which this server does not reach.';

/** Finds the label of the form's field that has this member of a request. */
type FindLabel = (name: string) => string | undefined;

/** A value that a server has refused. `name` is its parameter or its member of the body, and `item` its place in a list, from 1. */
type Refusal = { readonly name: string; readonly item: number | undefined; readonly expected: string };

/** Words a failure for a person, to whom etcd's prefix, JSON pointers and the SDK's advice to programmers mean nothing. */
export function getErrorMessage(error: unknown, findLabel?: FindLabel): string {
  const { problem, endpoint, status, code, ambiguous } =
    error instanceof MusterError ? error : ({} as MusterError);
  const doubt = ambiguous ? MAY_BE_APPLIED : '';
  if (code === 'NO_LEADER' || (code === 'TIMEOUT' && isLeaderless.peek())) return NO_MAJORITY + doubt;
  if (endpoint && status === undefined) return `${new URL(endpoint).host} did not answer.${doubt}`;

  const refusals = listRefusals(error);
  if (refusals.length > 0) return refusals.map((refusal) => describeRefusal(refusal, findLabel)).join(' ');

  const text = problem?.detail ?? problem?.title ?? (error instanceof Error ? error.message : error);
  return String(text).replaceAll('etcdserver: ', '');
}

export function listRefusals(error: unknown): Refusal[] {
  const errors = error instanceof MusterError ? (error.problem?.errors as Problem['errors']) : undefined;
  return (errors ?? []).map(({ pointer, expected }) => {
    const segments = pointer.split('/');
    const index = /\/(\d+)$/.exec(pointer)?.[1];
    // Bytes that are no text travel in a member such as `keyBase64`.
    const name = (segments.findLast((segment) => !/^\d+$/.test(segment)) ?? '').replace(/B(?:ase)?64$/, '');
    return { name, item: index === undefined ? undefined : Number(index) + 1, expected };
  });
}

/** A value without a field of its own goes by its name, so that `lastSeen` becomes `Last seen`. */
function describeRefusal({ name, item, expected }: Refusal, findLabel: FindLabel | undefined): string {
  const words = name.replace(/[A-Z]/g, (capital) => ` ${capital.toLowerCase()}`) || 'the request';
  const label = findLabel?.(name) ?? words.replace(/^./, (first) => first.toUpperCase());
  return `${label}${item === undefined ? '' : ` (item ${item})`}: expected ${expected}.`;
}

/** Returns the HTTP status of a refusal, or `undefined` for any other failure. */
export function getErrorStatus(error: unknown): number | undefined {
  return error instanceof MusterError ? error.status : undefined;
}

/** Returns the code of a refusal, such as `COMPACTED`. */
export const getErrorCode = (error: unknown): string | undefined =>
  error instanceof MusterError ? error.code : undefined;
