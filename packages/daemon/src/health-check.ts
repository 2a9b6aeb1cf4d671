/** Implements the container's health check, using the server's own configuration. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type IncomingMessage, request as plain } from 'node:http';
import { request as secure } from 'node:https';
import { isIPv6 } from 'node:net';
import { text } from 'node:stream/consumers';
import { withBrackets } from '@muster/base';

const TIMEOUT_MS = 3_000;

type CheckedServer = {
  readonly role: 'member' | 'gateway';
  /** Where it listens. The first http or https URL is checked. */
  readonly urls: readonly string[];
  /** The flag by which an operator can put another URL first. */
  readonly urlsFlag: string;
  /** Its `--host-whitelist`. */
  readonly hosts: readonly string[];
  /** The paths of its own certificate and key, which are shown unless `MUSTER_CERT` and `MUSTER_KEY` name others. */
  readonly files: { readonly cert?: string; readonly key?: string } | undefined;
  readonly requiresCertificate: boolean;
};

/** Rejects with the reason if the server's `/readyz` does not answer with 200 within 3 s. */
export async function checkReady(server: CheckedServer): Promise<void> {
  const { env } = process;
  const url = chooseUrl(server);
  const isSecure = url.protocol === 'https:';
  const { cert, key } = env.MUSTER_CERT
    ? { cert: env.MUSTER_CERT, key: env.MUSTER_KEY }
    : (server.files ?? {});
  const read = (path: string | undefined) => (path ? readFileSync(path) : undefined);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  // --host-whitelist need not list the loopback address.
  const [host = '*'] = server.hosts;
  // An entry of that list may have a port, whose colon needs no brackets.
  const headers = host === '*' ? {} : { host: isIPv6(host) ? withBrackets(host) : host };
  const asked = isSecure
    ? // The server is in this container, and its certificate need not cover the loopback address.
      secure(url, { signal, cert: read(cert), key: read(key), rejectUnauthorized: false })
    : plain(url, { signal, headers });
  asked.end();
  const [answer] = (await once(asked, 'response').catch(({ code, message }: NodeJS.ErrnoException) => {
    if (signal.aborted) throw new Error(`${url} does not answer within ${TIMEOUT_MS} ms`);
    const isRefused = isSecure && server.requiresCertificate && code !== 'ECONNREFUSED';
    const remedy =
      `. The ${server.role} may have refused the certificate ${cert}, and then its log says why. Name a certificate for ` +
      `clients in MUSTER_CERT and MUSTER_KEY, or put an http URL on loopback first in ${server.urlsFlag}`;
    throw new Error(`${url}: ${message.trim()}${isRefused ? remedy : ''}`);
  })) as [IncomingMessage];
  const body = await text(answer);
  if (answer.statusCode !== 200) throw new Error(`${url} answers ${answer.statusCode}: ${body.trim()}`);
}

function chooseUrl({ role, urls, urlsFlag }: CheckedServer): URL {
  const base = urls.find((url) => url.startsWith('http'));
  if (base === undefined) {
    throw new Error(`the ${role} listens only on Unix sockets: add an http URL to ${urlsFlag}`);
  }
  const url = new URL('/readyz', base);
  if (/^(0\.0\.0\.0|\[::\])$/.test(url.hostname))
    url.hostname = url.hostname === '[::]' ? '[::1]' : '127.0.0.1';
  return url;
}
