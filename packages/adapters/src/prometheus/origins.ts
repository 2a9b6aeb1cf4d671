import { utf8 } from '@muster/base';
import type { Origin } from '@muster/contract';

const NAME = 'muster_sync_stale_since_seconds';
const HELP =
  'The Unix time since which the instances of an origin have not been kept up to date, or 0 while they are.';

/** Returns the states of origins as parts of Prometheus text. Their names need no escaping. */
export function formatOrigins(origins: readonly (Origin & { readonly ns: string })[]): Uint8Array[] {
  const lines = origins.map(
    ({ ns, name, state, since }) =>
      `${NAME}{ns="${ns}",origin="${name}"} ${state === 'synced' ? 0 : Date.parse(since) / 1000}\n`,
  );
  return lines.length > 0 ? [utf8(`# HELP ${NAME} ${HELP}\n# TYPE ${NAME} gauge\n${lines.join('')}`)] : [];
}
