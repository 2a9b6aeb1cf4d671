/** Encodes `config` frames. Clients that are told the same share the bytes. */
import { type Instruction, TRIAL_LEASE_MS } from '@muster/configs';
import type { ConfigFrame } from '@muster/contract';

const encodings = new WeakMap<Instruction, Map<string, Buffer>>();

/** Returns what `encode` makes of the frame's JSON without `t`, `id` and the opening brace. It runs once for each `format`. */
export function encodeOnce(
  instruction: Instruction,
  format: string,
  encode: (members: string) => Buffer,
): Buffer {
  const known = encodings.getOrInsertComputed(instruction, () => new Map<string, Buffer>());

  const encoded = known.get(format) ?? encode(formatMembers(instruction));
  known.set(format, encoded);
  return encoded;
}

/** JSON has line breaks only between its tokens. */
export const toOneLine = (json: string) => json.replaceAll(/[\r\n]+/g, '');

function formatMembers(instruction: Instruction): string {
  const { step, tag, revision, layers, value, isTrial, needsEvidence, reason, reuse } = instruction;
  const version = layers.at(-1)?.version;
  const members: Omit<ConfigFrame, 't' | 'value'> = {
    step,
    tag,
    rev: revision,
    ...(version !== undefined && { version }),
    layers,
    ...(value.isSecret && { secret: true }),
    ...(isTrial && { trial: true, ttlMs: TRIAL_LEASE_MS.ttl }),
    ...(needsEvidence && { needsEvidence }),
    ...(reason !== undefined && { reason }),
    ...(reuse && { reuse }),
  };
  const text = JSON.stringify(members).slice(1, -1);

  // The value is inserted as text, so that long numbers keep their digits.
  const hasValue = step !== 'keep' && reuse === undefined && value.json !== undefined;
  return hasValue ? `${text},"value":${value.json}}` : `${text}}`;
}
