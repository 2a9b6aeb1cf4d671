/** Remembers the drains that were made in this browser. Without logins, nothing else tells them from a colleague's. */
import { orElse } from '@muster/base';
import type { Instance } from '@muster/contract';
import { getEpoch } from '../../../api/failover.ts';
import { userName } from '../../../api/session.ts';
import type { OwnDrain } from './drains.ts';

const STORED_DRAINS = 'muster-drains';
const DRAINS_KEPT = 20;

/** Revisions repeat in another store, and another user may log in at the same browser. */
type StoredDrain = OwnDrain & { readonly owner: string };

const nameOwner = (): string => JSON.stringify([getEpoch(), userName.value]);

const readAll = (): StoredDrain[] =>
  orElse(() => JSON.parse(localStorage.getItem(STORED_DRAINS) ?? '[]'), []);

export const listOwnDrains = (): OwnDrain[] => readAll().filter(({ owner }) => owner === nameOwner());

/** Returns a function that adds a drained instance, which is the body of a response, to one new drain. */
export function beginOwnDrain(): (body: unknown) => void {
  let timeMs: number | undefined;
  const revisions: number[] = [];
  return (body) => {
    timeMs ??= Date.now();
    revisions.push((body as Instance).modRevision);
    const others = readAll().filter((drain) => drain.timeMs !== timeMs);
    const drains = [{ owner: nameOwner(), timeMs, revisions }, ...others];
    localStorage.setItem(STORED_DRAINS, JSON.stringify(drains.slice(0, DRAINS_KEPT)));
  };
}
