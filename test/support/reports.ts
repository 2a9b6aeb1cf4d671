/** Reads events and traffic over REST. */
import assert from 'node:assert/strict';
import type { EventList, RegistryEvent, Traffic, TrafficBy } from '@muster/contract';

/** Sends a request with the token, if any, and resolves with the body of a successful response. */
export async function callRest<T>(url: string, token?: string, method = 'GET', body?: object): Promise<T> {
  const headers = {
    ...(token && { authorization: `Bearer ${token}` }),
    ...(body && { 'content-type': 'application/json' }),
  };
  const response = await fetch(url, { method, headers, body: body ? JSON.stringify(body) : null });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${url}: ${response.status} ${text}`);
  return text && JSON.parse(text);
}

export const formatEvent = ({ type, instance, config, user, reason }: RegistryEvent): string =>
  [type, instance ?? config, user, reason].filter(Boolean).join(' ');

/** Lists the events as `formatEvent` writes them, oldest first. */
export async function readEvents(server: string, query = '', token?: string): Promise<string[]> {
  const { events } = await callRest<EventList>(`${server}/v1/events?limit=1000&${query}`, token);
  return events.map(formatEvent).reverse();
}

/** Returns `[calls, errors]` for each label. Rejects unless all servers have answered. */
export async function countTraffic(server: string, service: string, by: TrafficBy, token?: string) {
  const { rows, unknown } = await callRest<Traffic>(
    `${server}/v1/services/${service}/traffic?by=${by}`,
    token,
  );
  assert.deepEqual(unknown, []);
  return Object.fromEntries(rows.map((row) => [row[by], [row.calls, row.errors]]));
}
