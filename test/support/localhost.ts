import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

/** Gets a URL under `.localhost` as browsers and curl do. Node would ask DNS for the name. */
export async function getLocalhost(url: string): Promise<{ status: number | undefined; text: string }> {
  const request = get(url, { hostname: '127.0.0.1', headers: { host: new URL(url).host }, agent: false });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return { status: response.statusCode, text: await text(response) };
}
