import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { getRequestListener } from '@hono/node-server';
import { parseUrl } from '@muster/contract';
import type { Hono } from 'hono';

/** Matches ordinary hosts, so that they need no parsing. */
const USUAL = /^[\w.-]{1,254}(?::\d{1,4})?$/;

/**
 * Whether the `Host` header is invalid in a URL. Go's servers accept lists of addresses and
 * `#initially=[10.0.0.1:2379]`, which etcd's client 3.5.0 sends, but hono builds a URL for every request.
 */
export function hasInvalidHost({ headers }: Pick<IncomingMessage, 'headers'>): boolean {
  const { host } = headers;
  if (host === undefined || host === '' || USUAL.test(host)) return false;
  const url = parseUrl(`http://${host}`);
  return url === undefined || url.hostname !== host.replace(/:\d*$/, '').toLowerCase();
}

/** Connects a hono app to `node:http`. It hides an invalid host while the URL is built, and the app sees the real one. */
export function honoListener(app: Hono): ReturnType<typeof getRequestListener> {
  const hidden = new WeakMap<object, IncomingHttpHeaders>();
  const listener = getRequestListener(
    (request, env) => {
      Object.assign(env.incoming.headers, hidden.get(env.incoming));
      return app.fetch(request, env);
    },
    // Health checks over HTTP/1.0 name no host.
    { hostname: 'localhost' },
  );
  return (req, res) => {
    if (hasInvalidHost(req)) {
      hidden.set(req, { host: req.headers.host });
      req.headers.host = 'localhost';
    }
    return listener(req, res);
  };
}
