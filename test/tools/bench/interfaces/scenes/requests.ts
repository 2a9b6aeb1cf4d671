/** How scenes fill a member. */
import assert from 'node:assert/strict';
import { request } from 'undici';

const IN_FLIGHT = 32;

export async function put(url: string, path: string, body: string): Promise<void> {
  const headers = { 'content-type': 'application/json', prefer: 'wait' };
  const response = await request(`${url}${path}`, { method: 'PUT', headers, body });
  const text = await response.body.text();
  assert(response.statusCode < 300, `${path}: HTTP ${response.statusCode}: ${text.slice(0, 200)}`);
}

/** Runs `send` for the numbers from 0 to `count` - 1, several at a time. */
export async function sendEach(count: number, send: (i: number) => Promise<void>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await send(next++);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, work));
}

export const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

/** Names that sort as their numbers do, so that the last one proves a whole list. */
export const numbered = (stem: string, i: number): string => `${stem}${String(i).padStart(5, '0')}`;
