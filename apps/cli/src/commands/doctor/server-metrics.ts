import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type IncomingMessage, request as plain } from 'node:http';
import { request as secure } from 'node:https';
import { withDefaultHost } from '@muster/base';
import type { Globals } from '../../flags/globals.ts';
import { Failure } from '../../process/failure.ts';

/** More than any server's page of metrics. */
const PAGE_BYTES_MAX = 16 * 1024 * 1024;

/** Reads the metrics of an endpoint's server. Each key is a name with its labels, as the page has them. */
export async function fetchMetrics(
  endpoint: string,
  globals: Globals,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, number>> {
  const https = /^https:/.test(endpoint) || (!/^http:/.test(endpoint) && !globals['insecure-transport']);
  const host = withDefaultHost(endpoint)
    .replace(/^https?:\/\//, '')
    .replace(/\/$/, '');
  // An empty list of namespaces spares a member the counting of its instances.
  const page = await fetchPage(`${https ? 'https' : 'http'}://${host}/metrics?ns=`, globals, signal);
  const samples = [...page.matchAll(/^(\w+(?:\{.*\})?) (\S+)$/gm)];
  return new Map(samples.map(([, name = '', value]) => [name, Number(value)]));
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
