import type { ConfChange } from './membership.ts';

const VERSION = 1;
const HEADER_BYTES = 3;
const CONTEXT_OFFSET = 12;
const STEP_TYPES = ['addVoter', 'addLearner', 'remove'] as const;

/** The bytes are not a valid membership change. */
export class ConfChangeError extends Error {
  override readonly name = 'ConfChangeError';
}

/** The layout is version u8, a count of steps u16 that is always 1, type u8, id u64 (big endian), then the context. */
export function encodeConfChange({ step, context }: ConfChange): Uint8Array {
  const out = new Uint8Array(CONTEXT_OFFSET + context.length);
  const view = new DataView(out.buffer);
  view.setUint8(0, VERSION);
  view.setUint16(1, 1);
  view.setUint8(3, STEP_TYPES.indexOf(step.type));
  view.setBigUint64(4, step.node);
  out.set(context, CONTEXT_OFFSET);
  return out;
}

/** Throws `ConfChangeError` on anything that `encodeConfChange` does not write. */
export function decodeConfChange(bytes: Uint8Array): ConfChange {
  if (bytes.length < HEADER_BYTES) throw new ConfChangeError(`${bytes.length} bytes, expected at least 3`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint8(0) !== VERSION) {
    throw new ConfChangeError(`version ${view.getUint8(0)}, expected ${VERSION}`);
  }
  const count = view.getUint16(1);
  if (count !== 1) throw new ConfChangeError(`${count} steps, expected 1: joint consensus is not supported`);
  if (bytes.length < CONTEXT_OFFSET) throw new ConfChangeError(`${bytes.length} bytes, expected at least 12`);
  const type = STEP_TYPES[view.getUint8(3)];
  if (type === undefined) throw new ConfChangeError(`step type ${view.getUint8(3)}, expected 0, 1 or 2`);
  return { step: { type, node: view.getBigUint64(4) }, context: bytes.slice(CONTEXT_OFFSET) };
}
