import type { Origin } from '@muster/contract';
import { getSyncStatus } from '@muster/sdk/admin';
import { SYNC_STATES } from '@muster/services';
import { getErrorStatus } from '../../api/errors.ts';
import { permissions } from '../../api/permissions.ts';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { href, namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { When } from '../config/when.tsx';

const FORBIDDEN: readonly Origin[] = [];

/** Warns of the origins that are out of sync, or only of those among `names`. It shows nothing if they cannot be read. */
export function StaleOrigins({ names }: { readonly names?: readonly string[] }) {
  const ns = namespace.value;
  const load = async (signal: AbortSignal, previous: readonly Origin[] | undefined) => {
    if (previous === FORBIDDEN) return previous;
    return json(getSyncStatus({ ns }), signal).then(
      ({ origins }) => origins,
      (error) => (getErrorStatus(error) === 403 ? FORBIDDEN : Promise.reject(error)),
    );
  };
  const origins = usePolled(load, [ns], undefined, [permissions.value]).data ?? [];
  const stale = origins.filter(({ name, state }) => state !== 'synced' && (names?.includes(name) ?? true));
  return (
    <>
      {stale.map(({ name, state, since, reason }) => (
        <Notice key={name} tone="warn">
          <strong>
            The origin {name} {SYNC_STATES[state]}.
          </strong>{' '}
          {reason && <q>{reason}</q>}
          <p>
            It has been out of sync since <When at={since} />, and{' '}
            <a href={href(['services'], { q: `origin=${name}` })}>its last known instances</a> stay. If it is
            gone for good, run{' '}
            <code>
              musterd sync remove {name}
              {ns !== 'default' && ` --namespace ${ns}`}
            </code>
            .
          </p>
        </Notice>
      ))}
    </>
  );
}
