import type { Explain } from '../core/diagnosis.ts';

/** Browsers do not reveal why a request failed, so the diagnosis names both likely causes. */
export function explainTo(page: string): Explain {
  return () => ({
    cause: 'cannot be reached, or does not allow this origin',
    remedy: `Open it in a tab; --cors=${page} allows this origin.`,
  });
}
