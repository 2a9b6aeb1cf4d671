/** The URL of the view. It is all in the fragment, so that it needs nothing of a server or a proxy. */
import { orElse } from '@muster/base';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import { encodeQuery, type Query } from '@muster/sdk/admin';
import { computed, signal } from '@preact/signals';
import { mayDiscardText } from './unsaved.ts';

const hash = signal(location.hash);
addEventListener('hashchange', ({ oldURL }) => {
  // The event cannot be cancelled, so the view stays and gets its URL back.
  if (mayDiscardText()) hash.value = location.hash;
  else history.pushState(null, '', oldURL);
});

/** `#/services/orders?q=a` has the segments `services` and `orders`, and the query `q=a`. */
export const route = computed(() => {
  const [, path = '', query] = /^#?([^?]*)\??(.*)$/s.exec(hash.value) ?? [];
  return { segments: path.split('/').filter(Boolean).map(decoded), query: new URLSearchParams(query) };
});

export const namespace = computed(() => route.value.query.get('ns') || DEFAULT_NAMESPACE);

function decoded(segment: string): string {
  return orElse(() => decodeURIComponent(segment), segment);
}

/** Returns the URL of a view in the current namespace, or in `query.ns`. */
export function href(segments: readonly string[], query: Query = {}): string {
  const { ns = namespace.value, ...rest } = query;
  const search = encodeQuery({ ns: ns === DEFAULT_NAMESPACE ? undefined : ns, ...rest });
  // A bare fragment would be resolved against `<base>`, and so load the page again.
  return `${location.pathname}${location.search}#/${segments.map(encodeURIComponent).join('/')}${search}`;
}

/** Returns the URL of this view with these parameters changed. `undefined` removes one. */
export function hrefWith(query: Query): string {
  return href(route.value.segments, { ...Object.fromEntries(route.value.query), ...query });
}

/** Changes parameters of this view without adding a step to the browser's history. */
export function setQuery(query: Query): void {
  history.replaceState(null, '', hrefWith(query));
  hash.value = location.hash;
}

/** Returns the URL of a layer of a configuration. Without `ns`, it is that of the default namespace. */
export const configHref = (
  { name, ns = DEFAULT_NAMESPACE, lane }: { name: string; ns?: string; lane?: string | undefined },
  query: Query = {},
): string => href(['config', ...name.split('/')], { ns, lane, ...query });
