import type { LeaseResource } from '@muster/contract';
import { getErrorCode, getErrorMessage } from '../api/errors.ts';
import { usePolled } from '../api/resource.ts';
import { json } from '../api/session.ts';
import { duration } from '../ui/format.ts';

const EVERY_MS = 3_000;

/** Shows how long a lease lasts unless it is renewed. Renewals are no events, so it polls. */
export function TimeLeft({ leaseId }: { readonly leaseId: string }) {
  const load = (signal: AbortSignal) => json<LeaseResource>({ path: `/v1/leases/${leaseId}` }, signal);
  const { data, error } = usePolled(load, [leaseId], EVERY_MS);
  if (getErrorCode(error) === 'LEASE_NOT_FOUND') return <span class="muted">expired</span>;
  if (error !== undefined || !data)
    return (
      <span class="muted" title={error === undefined ? undefined : getErrorMessage(error)}>
        {error === undefined ? '…' : 'unknown'}
      </span>
    );
  return (
    <>
      {duration(data.ttl * 1000)} <span class="muted">of {duration(data.grantedTtl * 1000)}</span>
    </>
  );
}
