import type { BoltSource } from '../bolt/source.ts';

export function memorySource(bytes: Uint8Array): BoltSource {
  const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return {
    size: all.length,
    read: (position, length) => all.subarray(position, position + length),
    close: () => {},
  };
}
