import type { Table } from '@muster/kv';

/** What unit `appliedIndex` writes: a key of its own, a shared one that tells the applied index, and a long one. */
export function createUnit(appliedIndex: number): [table: Table, key: Uint8Array, value: Uint8Array][] {
  const value = Buffer.from(`value ${appliedIndex}`);
  const long = new Uint8Array(2500).fill(appliedIndex % 50);
  return [
    ['revisions', Buffer.from(String(appliedIndex).padStart(12, '0')), value],
    ['keys', Buffer.from('newest'), Buffer.from(String(appliedIndex))],
    ['keys', long, value],
  ];
}
