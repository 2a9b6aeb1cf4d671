/** Parses the server's watch frames. It uses no generated validators, to keep browser bundles small. */
import type { FrameResult, ServerFrame } from './ws-frames.ts';

/** An example of the fields that a client relies on in each frame. Others pass, so the protocol can grow. */
const EXAMPLES: Readonly<Record<ServerFrame['t'], Readonly<Record<string, unknown>>>> = {
  welcome: { epoch: '', rev: 1, heartbeatMs: 1 },
  limits: {},
  trial: { since: 1, instances: [] },
  subd: { mode: '', rev: 1 },
  snap: { rev: 1, items: [], more: true },
  ev: { rev: 1, events: [] },
  bm: { rev: 1 },
  gap: { reason: '' },
  routing: { services: [] },
  lag: { behind: 1 },
  cluster: { members: [], term: 1, revision: 1 },
  config: { step: '', tag: '', rev: 1, layers: [] },
  end: {},
  err: { problem: {} },
  goaway: { afterMs: 1 },
  renewed: { results: [] },
  pong: {},
};

/** Whether the value has the example's type. Numbers must be non-negative integers. */
function isLike(value: unknown, example: unknown): boolean {
  if (typeof example === 'number') return Number.isSafeInteger(value) && (value as number) >= 0;
  return value?.constructor === example?.constructor;
}

/**
 * Parses a frame from a server. An unknown frame type is not an error, because the protocol may grow: `frame` is then
 * `undefined` and the caller ignores it.
 */
export function parseServerFrame(source: string): FrameResult<ServerFrame | undefined> {
  let frame: unknown;
  try {
    frame = JSON.parse(source);
  } catch {
    return { ok: false, pointer: '', expected: 'JSON' };
  }
  const members = Object(frame) as Record<string, unknown>;
  const { t } = members;
  if (typeof t !== 'string') return { ok: false, pointer: '/t', expected: 'string' };
  if (!Object.hasOwn(EXAMPLES, t)) return { ok: true, frame: undefined };
  for (const [name, example] of Object.entries(EXAMPLES[t as ServerFrame['t']])) {
    if (!isLike(members[name], example)) return { ok: false, pointer: `/${name}`, expected: typeof example };
  }
  return { ok: true, frame: frame as ServerFrame };
}
