/**
 * Keeps a browser with the version that has served its page, without a table. A cookie holds a random id, by which each page is drawn,
 * and the target of the latest page, which gets all other requests. So a share that grows takes visitors over only between pages.
 */
import type { Chance } from '@muster/base';
import type { CompiledRoute, KnownInstance, RequestHead } from '@muster/services';
import { hashText } from './hash.ts';

/** Two builds may give their pages the same validators, so a version must not confirm the other's cached page. */
const UNCONDITIONAL = { 'if-none-match': '', 'if-modified-since': '' };

/** What is known about the visitor who has sent a request. */
export type Visit = {
  /** The visitor's random id. */
  readonly id: number;
  /** The `key` of the target with which the request stays. A request for a new page has none. */
  readonly pin: string | undefined;
  /** The headers that the instance gets in place of the client's. An empty value removes its header. */
  readonly headers: Record<string, string> | undefined;
  /** Returns the value of `Set-Cookie` for a page from this instance. Only a request for a page has it, while versions share the calls. */
  readonly formatCookie: ((instance: KnownInstance) => string) | undefined;
};

/** Returns a function that reads the visit of a request, or `undefined` if the request neither asks for a page nor has the cookie. */
export function compileVisits(service: string, { rule, targets }: CompiledRoute, prng: Chance) {
  // Browsers send a host's cookies to all its ports and paths, behind which may be several services.
  const name = `muster-${toLabel(service)}`;
  const cookie = new RegExp(`(?:^|[; ])${name}=([\\da-f]{1,8})\\.([\\da-f]{1,8})(?:;|$)`);
  const keys = new Map(targets.map(({ key }) => [toLabel(key), key]));

  const local = rule.to.filter(({ weight, cluster }) => weight !== 0 && cluster === undefined);
  const isShared = new Set(local.map(({ version }) => version)).size > 1;

  return (request: RequestHead): Visit | undefined => {
    const [, givenId, label = ''] = request.getHeader('cookie')?.match(cookie) ?? [];
    const isPage = isNavigation(request);
    // A browser withholds its cookie from a form that another site posts, and a new cookie would replace that one.
    const mayHaveOther = givenId === undefined && request.method !== 'GET';
    const setsCookie = isPage && isShared && !mayHaveOther;
    if (givenId === undefined && !setsCookie) return undefined;

    const id = givenId ? Number.parseInt(givenId, 16) : Math.floor(prng.float() * 2 ** 32);
    const isDrawn = givenId === undefined || (isPage && isNewPage(request));
    const formatCookie = (instance: KnownInstance) => {
      const key = targets.find(({ includes }) => includes(instance))?.key ?? '';
      return `${name}=${id.toString(16)}.${toLabel(key)}; Path=/; HttpOnly; SameSite=Lax`;
    };
    return {
      id,
      // An unknown label is left from an earlier rollout, so the page is of an old version. A rollout lists those first.
      pin: isDrawn ? undefined : (keys.get(label) ?? targets[0]?.key),
      headers: isPage && (isShared || !keys.has(label)) ? UNCONDITIONAL : undefined,
      formatCookie: setsCookie ? formatCookie : undefined,
    };
  };
}

const toLabel = (text: string) => (hashText(text) >>> 0).toString(16);

function isNavigation(request: RequestHead): boolean {
  if (!request.getHeader('accept')?.startsWith('text/html')) return false;

  // A service worker that passes a navigation on replaces its destination, and `fetch` in Node replaces its mode.
  const destination = request.getHeader('sec-fetch-dest');
  if (destination) return destination !== 'empty' || request.getHeader('upgrade-insecure-requests') === '1';

  // Browsers name the destination only to secure origins.
  return request.getHeader('user-agent')?.startsWith('Mozilla/') === true;
}

/** A form, a frame and a prefetch belong to the page that is open. */
function isNewPage(request: RequestHead): boolean {
  const isFrame = request.getHeader('sec-fetch-dest')?.endsWith('frame');
  return request.method === 'GET' && !isFrame && request.getHeader('sec-purpose') === undefined;
}
