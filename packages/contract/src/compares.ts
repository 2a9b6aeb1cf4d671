/** Holds if the key last changed at revision `number`. A missing key has revision 0. */
export function ifModRevision(key: Uint8Array, number = 0) {
  return { key, target: 'mod', result: 'equal', operand: { kind: 'mod', number } } as const;
}

export function ifAbsent(key: Uint8Array) {
  return { key, target: 'create', result: 'equal', operand: { kind: 'create', number: 0 } } as const;
}

export function ifLease(key: Uint8Array, id: bigint) {
  return { key, target: 'lease', result: 'equal', operand: { kind: 'lease', id } } as const;
}
