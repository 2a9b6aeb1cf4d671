/**
 * Serves the built console, the API viewer and the browser SDK. Most servers are never asked for them, so they are read
 * at the first request and then kept in memory, where all responses share them.
 */

import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { extname, join, relative, sep } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { StaticFile } from '@muster/gateway';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.json': 'application/json',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.ico': 'image/x-icon',
  '.woff2': 'font/woff2',
  '.txt': 'text/plain; charset=utf-8',
};
const COMPRESSIBLE = /^text\/|json|svg/;
/** A smaller file fits into one packet anyway. */
const COMPRESSED_MIN_BYTES = 1024;

const FILES_MAX = 200;
const BYTES_MAX = 16 * 1024 * 1024;

/** No inline scripts or styles, nothing from other hosts, and no frame around a page whose buttons change the cluster. */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; " +
  "base-uri 'self'; form-action 'none'; frame-ancestors 'none'";

type Part = {
  /** Maps a file's name in the directory to its path, or to `undefined` if it belongs to another part. */
  readonly toPath: (name: string) => string | undefined;
  readonly policy: string;
  /** A part with a start page has a folder of paths, and the page is also served at these paths outside it. */
  readonly page?: { readonly folder: string; readonly outside: readonly string[] };
};

const SDK: Part = { toPath: (name) => (name === 'sdk.js' ? '/sdk.js' : undefined), policy: POLICY };
const DOCS: Part = {
  toPath: (name) => (name.startsWith('docs/') ? `/${name}` : undefined),
  policy: `${POLICY}; connect-src 'self'`,
  page: { folder: 'docs', outside: ['/docs'] },
};
const CONSOLE: Part = {
  toPath: (name) => ((SDK.toPath(name) ?? DOCS.toPath(name)) ? undefined : `/ui/${name}`),
  // The console fails over to other members. The policy cannot list them: they change while a page is open, it has no
  // syntax for IPv6 addresses, and it would tell them to somebody without a login.
  policy: `${POLICY}; connect-src 'self' http: https: ws: wss:`,
  page: { folder: 'ui', outside: ['/', '/ui'] },
};

const NOT_BUILT = `<!doctype html>
<meta charset="utf-8">
<title>Muster</title>
<p>This server runs, but its web pages have not been built. In the repository, this builds them:
<pre>npm start</pre>
<p>Then start the server again. The API is at <a href="../v1/services">/v1/services</a>.
`;

/**
 * Serves `directory` under `/ui/` and its `index.html` also at `/`, its folder `docs` under `/docs/`, and the SDK at
 * `/sdk.js`. If nothing has been built, the start pages explain how to build it. Rejects if the directory holds too many
 * files to be the right one.
 */
export async function openStaticFiles(
  directory: string,
  proxyPort = 0,
): Promise<(path: string) => Promise<StaticFile | undefined>> {
  await filesBelow(directory);
  const loaded = new Map<Part, Promise<ReadonlyMap<string, StaticFile>>>();
  return async (path) => {
    const part = findPart(path);
    if (part === undefined) return undefined;
    let files = loaded.get(part);
    if (files === undefined) {
      files = load(directory, part, proxyPort ? `<meta name="proxy-port" content="${proxyPort}">` : '');
      loaded.set(part, files);
      // The cause may pass, such as too many open files.
      files.catch(() => loaded.delete(part));
    }
    return (await files).get(path);
  };
}

function findPart(path: string): Part | undefined {
  if (path === '/sdk.js') return SDK;
  if (/^\/docs(\/|$)/.test(path)) return DOCS;
  return /^\/(ui\/|ui$|$)/.test(path) ? CONSOLE : undefined;
}

/** Reads a part as a whole, so that its files still fit together after the installation has been upgraded. Its page gets `meta`. */
async function load(
  directory: string,
  { toPath, policy, page }: Part,
  meta: string,
): Promise<Map<string, StaticFile>> {
  const files = new Map<string, StaticFile>();
  let bytes = 0;
  for (const name of await filesBelow(directory)) {
    const path = toPath(name);
    if (path === undefined) continue;
    const content = await readFile(join(directory, name));
    bytes += content.length;
    if (bytes > BYTES_MAX)
      throw new Error(`${directory} holds more than ${BYTES_MAX} bytes: not a dashboard`);
    files.set(path, createFile(name, content, policy));
  }
  if (page === undefined) return files;
  const start = files.get(`/${page.folder}/index.html`);
  const text = start ? new TextDecoder().decode(start.body) : NOT_BUILT;
  const createPage = (tags: string) =>
    createFile(
      'index.html',
      new TextEncoder().encode(text.replace(/<meta charset="utf-8"[^>]*>/, `$&${tags}`)),
      policy,
    );
  files.set(`/${page.folder}/`, createPage(meta));
  // Links stay relative, because a proxy may add a path prefix.
  const outside = createPage(`<base href="${page.folder}/">${meta}`);
  for (const path of page.outside) files.set(path, outside);
  return files;
}

async function filesBelow(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch((error) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  });
  const files = entries.filter((entry) => entry.isFile());
  if (files.length > FILES_MAX)
    throw new Error(`${directory} holds more than ${FILES_MAX} files: not a dashboard`);
  return files.map((entry) => relative(directory, join(entry.parentPath, entry.name)).replaceAll(sep, '/'));
}

function createFile(name: string, body: Uint8Array<ArrayBuffer>, policy: string): StaticFile {
  const contentType = TYPES[extname(name)] ?? 'application/octet-stream';
  // A file with a content hash in its name never changes.
  const hashed = /^assets\/.*-[\w-]{8,}\.\w+$/.test(name);
  let compressed: Promise<Uint8Array<ArrayBuffer>> | undefined;
  return {
    body,
    contentType,
    etag: `"${createHash('sha256').update(body).digest('base64url').slice(0, 22)}"`,
    cacheControl: hashed ? 'public, max-age=31536000, immutable' : 'no-cache',
    contentSecurityPolicy: policy,
    ...(body.length >= COMPRESSED_MIN_BYTES &&
      COMPRESSIBLE.test(contentType) && { gzipped: () => (compressed ??= promisify(gzip)(body)) }),
  };
}
