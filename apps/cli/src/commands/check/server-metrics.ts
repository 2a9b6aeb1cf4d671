import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type IncomingMessage, request as plain } from 'node:http';
import { request as secure } from 'node:https';
import { withDefaultHost } from '@muster/base';
import type { Globals } from '../../flags/globals.ts';
import { Failure } from '../../process/failure.ts';

/** More than any server's page of metrics. */
const PAGE_BYTES_MAX = 16 * 1024 * 1024;

/** `process_resident_memory_bytes` of an endpoint's process. */
export async function residentBytes(
  endpoint: string,
  globals: Globals,
  signal: AbortSignal,
): Promise<number> {
  const https = /^https:/.test(endpoint) || (!/^http:/.test(endpoint) && !globals['insecure-transport']);
  const host = withDefaultHost(endpoint)
    .replace(/^https?:\/\//, '')
    .replace(/\/$/, '');
  const page = await fetchPage(`${https ? 'https' : 'http'}://${host}/metrics`, globals, signal);
  const match = /^process_resident_memory_bytes ([0-9.e+]+)$/m.exec(page);
  return match ? Number(match[1]) : 0;
}

async function fetchPage(url: string, globals: Globals, signal: AbortSignal): Promise<string> {
  const file = (path: string) => (path === '' ? undefined : readFile(path));
  const [ca, cert, key] = await Promise.all([file(globals.cacert), file(globals.cert), file(globals.key)]);
  const options = { ca, cert, key, rejectUnauthorized: !globals['insecure-skip-tls-verify'], signal };
  try {
    const call = (url.startsWith('https:') ? secure : plain)(url, options);
    // A later error also ends the response.
    call.on('error', () => {});
    const [response] = (await once(call.end(), 'response')) as [IncomingMessage];
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) {
      text += chunk;
      if (text.length > PAGE_BYTES_MAX) throw new Error('the page is too large');
    }
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}, expected 200`);
    return text;
  } catch (error) {
    throw new Failure(`cannot read ${url}: ${(error as Error).message}`);
  }
}
