/** The end of a name in the zone `muster`, which DNS and xDS read alike. */
import { DEFAULT_NAMESPACE } from '@muster/contract';

/**
 * Removes `{ .TAG.tag } { .NAMESPACE.ns }` from the end of `labels`, which lack the zone. The markers may also be `_tag` and
 * `_ns`. To the left of such a one, `tag` and `ns` are ordinary labels, so that every service has a name.
 */
export function takeScope(labels: string[]): { readonly ns: string; readonly tags: readonly string[] } {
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
  return { ns: take('ns').join('.') || DEFAULT_NAMESPACE, tags: take('tag') };
}
