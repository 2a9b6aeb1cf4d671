/** The end of a name in the zone `muster`, which DNS and xDS read alike. */
import { DEFAULT_NAMESPACE } from '@muster/contract';

type Scope = { readonly ns: string; readonly cluster?: string; readonly tags: readonly string[] };

/**
 * Removes `{ .TAG.tag } [ .CLUSTER.cluster ] { .NAMESPACE.ns }` from the end of `labels`, which lack the zone. A marker may also
 * begin with an underscore. To the left of such a one, the plain markers are ordinary labels, so that every service has a name.
 */
export function takeScope(labels: string[]): Scope {
  let isUnderscored = false;
  const take = (marker: string): string[] => {
    const values: string[] = [];
    for (;;) {
      const last = labels.at(-1)?.toLowerCase();
      // `price.tag` has no room for a service before it, so it is one.
      if (last === `_${marker}`) isUnderscored = true;
      else if (last !== marker || isUnderscored || labels.length < 3) return values;
      values.unshift(...labels.splice(-2).slice(0, -1));
    }
  };
  const ns = take('ns').join('.') || DEFAULT_NAMESPACE;
  const cluster = take('cluster').join('.').toLowerCase();
  return { ns, ...(cluster && { cluster }), tags: take('tag') };
}
