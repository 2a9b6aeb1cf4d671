/** etcd's JSON under `/v3`, as tests call it. */
import { prefixEnd, utf8 } from '@muster/base';
import { request } from 'undici';

/** Keys and values as etcd's JSON has them. */
export function base64(plain: string | Uint8Array): string {
  return Buffer.from(plain).toString('base64');
}

export function fromBase64(encoded: string): string {
  return Buffer.from(encoded, 'base64').toString();
}

/** One call to a member; rejects unless the answer is 200. */
export async function post(url: string, path: string, body: unknown, timeoutMs = 10_000): Promise<unknown> {
  // `fetch` would use several times the CPU, which the members need.
  const response = await request(`${url}${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
    headersTimeout: timeoutMs,
    bodyTimeout: timeoutMs,
  });
  const answer = await response.body.json();
  const { statusCode } = response;
  if (statusCode !== 200) throw new Error(`${path} answered ${statusCode}: ${JSON.stringify(answer)}`);
  return answer;
}

export async function putKey(url: string, key: string, value: string, timeoutMs?: number): Promise<number> {
  const answer = (await post(url, '/v3/kv/put', { key: base64(key), value: base64(value) }, timeoutMs)) as {
    header: { revision: string };
  };
  return Number(answer.header.revision);
}

/** Every key under the prefix, read linearizably through `url`. */
export async function readAll(
  url: string,
  prefix: string,
): Promise<Map<string, { value: string; version: number }>> {
  const answer = (await post(
    url,
    '/v3/kv/range',
    { key: base64(prefix), range_end: base64(prefixEnd(utf8(prefix))) },
    30_000,
  )) as {
    kvs?: { key: string; value: string; version: string }[];
  };
  return new Map(
    (answer.kvs ?? []).map((kv) => [
      fromBase64(kv.key),
      { value: fromBase64(kv.value), version: Number(kv.version) },
    ]),
  );
}
