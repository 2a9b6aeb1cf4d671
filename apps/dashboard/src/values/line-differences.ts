import { hex, rawBytes } from '@muster/base';
import { structuredPatch } from 'diff';
import { CHANGED_LINES_MAX, isText } from './draft.ts';
import { indentedJson } from './json-text.ts';

/** `gap` stands for unchanged lines that are left out, and `note` for a remark such as a missing line end. */
type DiffLine = {
  readonly kind: 'same' | 'added' | 'removed' | 'gap' | 'note';
  readonly text: string;
};

const KINDS = { ' ': 'same', '+': 'added', '-': 'removed', '\\': 'note' } as const;

/** Sixteen bytes on each line, with their offset and as ASCII, like `hexdump -C`. */
export function hexDump(bytes: Uint8Array): string {
  const rows: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const ascii = String.fromCharCode(...row).replace(/[^ -~]/g, '.');
    rows.push(`${at.toString(16).padStart(6, '0')}  ${hex(row).replace(/../g, '$& ').padEnd(48)} ${ascii}`);
  }
  return rows.join('\n');
}

/**
 * Compares two values line by line: JSON indented, unless only its white space differs, and binary values in hex.
 * Returns `undefined` if too many lines differ.
 */
export function lineDifferences(before: string, after: string): readonly DiffLine[] | undefined {
  const [old, now] = comparable(before, after);
  const patch = structuredPatch('', '', old, now, '', '', { context: 3, maxEditLength: CHANGED_LINES_MAX });
  return patch?.hunks.flatMap(({ newStart, lines }): DiffLine[] => [
    ...(newStart > 1 ? [{ kind: 'gap', text: `Line ${newStart}` } as const] : []),
    ...lines.map((line) => ({ kind: KINDS[line[0] as keyof typeof KINDS], text: line.slice(1) })),
  ]);
}

function comparable(before: string, after: string): [string, string] {
  const ended = (text: string) => (text === '' ? '' : `${text}\n`);
  if (!isText(before) || !isText(after))
    return [ended(hexDump(rawBytes(before))), ended(hexDump(rawBytes(after)))];
  const old = indentedJson(before) ?? before;
  const now = indentedJson(after) ?? after;
  const [a, b] = old === now ? [before, after] : [old, now];
  // A missing line end is worth a note only if the other value has one.
  return a.endsWith('\n') || b.endsWith('\n') ? [a, b] : [ended(a), ended(b)];
}
