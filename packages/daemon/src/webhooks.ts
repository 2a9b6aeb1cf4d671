/** Posts events to the addresses of `--event-webhook`, as https://www.standardwebhooks.com describes. */
import { createHash, createHmac } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type IncomingMessage, request as plain } from 'node:http';
import { request as secure } from 'node:https';
import { orElse } from '@muster/base';
import { BadValue, parseNames } from '@muster/process/flag-values';
import { EVENT_TYPES, type Receiver, type WebhookDelivery } from '@muster/registry';

type WebhookSettings = {
  readonly urls: readonly URL[];
  /** Each secret gives one signature. */
  readonly secrets: readonly Uint8Array[];
  readonly types: Receiver['types'];
};

const TIMEOUT_MS = 15_000;
/** The standard asks for at least 24 bytes. */
const SECRET = /^(?:whsec_)?((?:[A-Za-z\d+/]{4}){8,}(?:[A-Za-z\d+/]{2}==|[A-Za-z\d+/]{3}=)?)$/;
const MAKE_SECRET = 'as from `echo whsec_$(openssl rand -base64 32)`';

/** A comma within an address stays, because only one before a scheme begins the next address. */
export function parseWebhookUrls(text: string): URL[] {
  const given = text.split(/,\s*(?=\w+:\/\/)/).map((url) => url.trim());
  return [...new Set(given.filter(Boolean))].map((each) => {
    const url = URL.parse(each);
    if (url && /^https?:$/.test(url.protocol)) return url;
    throw new BadValue('expected URLs that begin with https:// or http://');
  });
}

export function readWebhookSecrets(file: string): Uint8Array[] {
  if (file === '') return [];
  const text = orElse(() => readFileSync(file, 'utf8'), undefined);
  if (text === undefined) throw new BadValue('the file is missing, or this user may not read it');

  const lines = text.split('\n').map((line) => line.trim());
  const secrets = lines
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => SECRET.exec(line)?.[1]);
  if (secrets.length === 0 || secrets.includes(undefined))
    throw new BadValue(`expected a secret of at least 24 bytes on each line, ${MAKE_SECRET}`);
  return secrets.map((secret) => Buffer.from(secret as string, 'base64'));
}

export function parseWebhookTypes(text: string): Receiver['types'] {
  if (text === '' || text === 'all') return text || undefined;

  const types = parseNames(text) as (typeof EVENT_TYPES)[number][];
  if (types.every((type) => EVENT_TYPES.includes(type))) return types;
  throw new BadValue(`expected all, or some of ${EVENT_TYPES.join(', ')}`);
}

/** `onResult` hears of each request. The path of an address is often its password, so only the origin is ever shown. */
export function createReceivers(
  { urls, secrets, types }: WebhookSettings,
  onResult: (result: 'accepted' | 'failed') => void,
): Receiver[] {
  return urls.map((url) => ({
    id: createHash('sha256').update(url.href).digest('hex').slice(0, 16),
    name: url.origin,
    types,
    async send(delivery, signal) {
      try {
        await post(url, toRequest(delivery, secrets, Date.now()), signal);
        onResult('accepted');
      } catch (error) {
        onResult('failed');
        throw error;
      }
    },
  }));
}

/** The body has no `type`, because Mattermost would take that for the type of its post. */
export function toRequest(
  { id, text, event }: WebhookDelivery,
  secrets: WebhookSettings['secrets'],
  nowMs: number,
) {
  const body = JSON.stringify({ text: escapeForChats(text), timestamp: event.time, data: event });
  const timestamp = Math.floor(nowMs / 1000);
  const sign = (secret: Uint8Array) =>
    `v1,${createHmac('sha256', secret).update(`${id}.${timestamp}.${body}`).digest('base64')}`;
  const headers = {
    'content-type': 'application/json',
    'user-agent': 'muster',
    'webhook-id': id,
    'webhook-timestamp': String(timestamp),
    ...(secrets.length > 0 && { 'webhook-signature': secrets.map(sign).join(' ') }),
  };
  return { headers, body };
}

/** Anybody who may write a reason could otherwise alert a whole channel, hide a link, or forge a second line. */
function escapeForChats(text: string): string {
  return text
    .replaceAll(/\s+/g, ' ')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll(/(?<![a-z\d])@|\](?=\()/gi, '$&\u200b');
}

/** Rejects unless the status is 2xx. A redirect is not followed, since only the server's flags may name an address. */
async function post(
  url: URL,
  { headers, body }: ReturnType<typeof toRequest>,
  stopped: AbortSignal,
): Promise<void> {
  const signal = AbortSignal.any([stopped, AbortSignal.timeout(TIMEOUT_MS)]);
  const request = (url.protocol === 'https:' ? secure : plain)(url, { method: 'POST', headers, signal });
  // A later error also ends the response.
  request.on('error', () => {});
  request.end(body);

  const [response] = (await once(request, 'response')) as [IncomingMessage];
  response.resume();
  const { statusCode = 0 } = response;
  if (statusCode < 200 || statusCode > 299) throw new Error(`it answers with the status ${statusCode}`);
}
