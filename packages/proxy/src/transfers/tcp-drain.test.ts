import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Conversation, isOwed, isQuiet, refusesRequest } from './tcp-drain.ts';

const READY = 'Z\0\0\0\x05I';

/** Plays the messages, each of which is its time and `>` for the client or `<` for the instance. The drain begins at 0. */
function judge(messages: readonly (readonly [number, string])[], nowMs: number): string {
  const conversation = new Conversation(0);
  for (const [atMs, text] of messages) {
    if (text.startsWith('>')) conversation.hearClient(atMs);
    else conversation.hearInstance(Buffer.from(text.slice(1)), atMs);
  }

  const activity = conversation.describe(nowMs, nowMs);
  if (isQuiet(activity)) return 'ends';
  if (refusesRequest(activity)) return 'ends at its next request';
  return isOwed(activity) ? 'is owed' : 'waits for a pause';
}

// biome-ignore format: one case a line
for (const [name, expected, nowMs, ...messages] of [
  ['an unused connection', 'ends', 3_000],
  ['an idle connection', 'ends', 3_000, [0, '>'], [0, '<a']],
  ['an answer that pauses', 'is owed', 1_900, [0, '>'], [0, '<a']],
  ['a poller', 'ends at its next request', 2_000, [1_000, '>'], [2_000, '<a']],
  ['a long query', 'is owed', 3_600_000, [0, '>']],
  ['a stream without answers', 'is owed', 60_000, [0, '<hello'], [10, '>'], [50_000, '>']],
  ['an upload with an acknowledgement', 'is owed', 9_000, [7_000, '>'], [8_000, '>'], [9_000, '<ok']],
  ['a slow download', 'is owed', 11_000, [0, '>'], [7_000, '<a'], [9_000, '<b']],
  ['an idle session of PostgreSQL', 'ends', 1_000, [0, '>'], [0, `<${READY}`]],
  ['a listener of PostgreSQL', 'ends', 2_000, [0, `<${READY}`], [500, '<Anews']],
  ['a transaction of PostgreSQL', 'is owed', 60_000, [0, `<${READY}`], [1, '>'], [2, '<Z\0\0\0\x05T']],
  ['a busy session of PostgreSQL', 'waits for a pause', 2_010, [2_000, `<${READY}`]],
  ['a session of PostgreSQL that pauses', 'ends', 2_100, [2_000, `<${READY}`]],
  ['a session of PostgreSQL that never pauses', 'ends', 3_000, [3_000, `<${READY}`]],
  ['a busy subscriber of Redis', 'ends', 3_000, [0, '>'], [0, '<*3\r\n$10\r\npsubscribe\r\n'], [3_000, '<*4']],
] as const)
  test(`${name} ${expected}`, () => assert.equal(judge(messages, nowMs), expected));
