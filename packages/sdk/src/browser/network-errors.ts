import type { Explain } from '../transport/diagnosis.ts';

/** A browser opens at most six HTTP/1.1 connections to a host, for all its tabs together. */
export const STREAM_LIMIT = 'Without HTTP/2, six event streams block all calls and renewals.';

/** Browsers do not reveal why a request failed, so the diagnosis names both likely causes. */
export function explainTo(page: string | undefined): Explain {
  return () => ({
    cause: `cannot be reached${page ? ', or does not allow this origin' : ''}`,
    remedy: page ? `Open it in a tab; --cors=${page} allows this origin.` : 'Check `endpoints`.',
  });
}
