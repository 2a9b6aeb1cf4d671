/** Reads the metrics and other pages of other servers. */
import { once } from 'node:events';
import { type IncomingMessage, get as plain } from 'node:http';
import { type RequestOptions, get as secure } from 'node:https';
import { readAtMost, utf8Text } from '@muster/base';

/** No server's page of metrics is this large. */
const PAGE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Reads the metrics from a client port, where both etcd and Muster serve them. Each key is a name with its labels, as the
 * page has them. `options` holds the TLS settings and the signal that ends the request. Rejects if the page cannot be read.
 */
export async function fetchMetrics(clientUrl: string, options: RequestOptions): Promise<Map<string, number>> {
  // An empty list of namespaces spares a member the counting of its instances.
  const url = new URL('/metrics?ns=', clientUrl);
  const page = await fetchPage(url, options);
  const samples = [...page.matchAll(/^(\w+(?:\{.*\})?) (\S+)$/gm)];
  return new Map(samples.map(([, name = '', value]) => [name, Number(value)]));
}

/** Resolves with the text of a page. `options` are as for `fetchMetrics`. Rejects unless the status is 200. */
export async function fetchPage(url: URL, options: RequestOptions): Promise<string> {
  const request = (url.protocol === 'https:' ? secure : plain)(url, options);
  // A later error also ends the response.
  request.on('error', () => {});
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const page = utf8Text(await readAtMost(response, PAGE_BYTES_MAX));
  if (response.statusCode !== 200) throw new Error(`${url} answers ${response.statusCode}`);
  return page;
}
