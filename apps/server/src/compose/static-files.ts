/** Keeps the built dashboard and the browser SDK in memory. The files are few and do not change at run time. */

import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { extname, join, relative, sep } from 'node:path';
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

const FILES_MAX = 200;
const BYTES_MAX = 16 * 1024 * 1024;

const NOT_BUILT = `<!doctype html>
<meta charset="utf-8">
<title>Muster</title>
<p>This member runs, but its dashboard has not been built. In the repository, this builds it:
<pre>npm start</pre>
<p>Then start the member again. The API is at <a href="../v1/services">/v1/services</a>.
`;

/**
 * Serves `directory` under `/ui/`, its `index.html` also at `/`, and the SDK at `/sdk.js`. If the dashboard has not
 * been built, the start page explains how to build it.
 */
export async function loadStatic(directory: string): Promise<(path: string) => StaticFile | undefined> {
  const files = new Map<string, StaticFile>();
  let bytes = 0;
  for (const name of await filesBelow(directory)) {
    const content = await readFile(join(directory, name));
    bytes += content.length;
    if (files.size >= FILES_MAX || bytes > BYTES_MAX) {
      throw new Error(
        `${directory} holds more than ${FILES_MAX} files or ${BYTES_MAX} bytes: not a dashboard`,
      );
    }
    const path = name === 'sdk.js' ? '/sdk.js' : `/ui/${name.split(sep).join('/')}`;
    files.set(path, fileOf(name, new Uint8Array(content)));
  }
  const start = files.get('/ui/index.html') ?? fileOf('index.html', new TextEncoder().encode(NOT_BUILT));
  files.set('/ui/', start);
  const outside = fileOf('index.html', withBase(start.body));
  for (const path of ['/', '/ui']) files.set(path, outside);
  return (path) => files.get(path);
}

/** Adapts the start page to a path outside `/ui/`. Links stay relative, because a proxy may add a path prefix. */
function withBase(page: Uint8Array): Uint8Array<ArrayBuffer> {
  const text = new TextDecoder().decode(page);
  return new TextEncoder().encode(text.replace(/<meta charset="utf-8"[^>]*>/, '$&<base href="ui/">'));
}

async function filesBelow(directory: string): Promise<string[]> {
  try {
    const entries = await readdir(directory, { recursive: true, withFileTypes: true });
    return entries
      .filter((entry) => entry.isFile())
      .map((entry) => relative(directory, join(entry.parentPath, entry.name)));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

function fileOf(name: string, body: Uint8Array<ArrayBuffer>): StaticFile {
  // A file with a content hash in its name never changes.
  const hashed = /-[\w-]{8,}\.\w+$/.test(name) && !name.endsWith('.html');
  return {
    body,
    contentType: TYPES[extname(name)] ?? 'application/octet-stream',
    etag: `"${createHash('sha256').update(body).digest('base64url').slice(0, 22)}"`,
    cacheControl: hashed ? 'public, max-age=31536000, immutable' : 'no-cache',
  };
}
