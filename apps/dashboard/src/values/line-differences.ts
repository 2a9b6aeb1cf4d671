import { hex, rawBytes } from '@muster/base';
import { structuredPatch } from 'diff';
import { cut } from '../api/raw-names.ts';
import { CHANGED_LINES_MAX, isText } from './draft.ts';
import { indentedJson } from './json-text.ts';

/** `gap` stands for unchanged lines that are left out, and `note` for a remark such as a missing line end. */
type DiffLine = {
  readonly kind: 'same' | 'added' | 'removed' | 'gap' | 'note';
  readonly text: string;
};

/** A longer line is abridged, and keeps `CONTEXT_CHARS` on each side of its change. */
const LONG_LINE_CHARS = 400;
const CONTEXT_CHARS = 60;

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
 * Compares two values line by line: JSON indented, unless only its white space differs, and binary values in hex. It leaves out no
 * change. If too many lines differ to match them up, all old lines are removed and all new ones added.
 */
export function lineDifferences(before: string, after: string): readonly DiffLine[] {
  const [old, now] = comparable(before, after);
  const patch = structuredPatch('', '', old, now, '', '', { context: 3, maxEditLength: CHANGED_LINES_MAX });
  const lines = patch?.hunks.flatMap(({ newStart, lines }): DiffLine[] => [
    ...(newStart > 1 ? [{ kind: 'gap', text: `Line ${newStart}` } as const] : []),
    ...lines.map((line) => ({ kind: KINDS[line[0] as keyof typeof KINDS], text: line.slice(1) })),
  ]);
  return abridge(lines ?? [...markLines('removed', old), ...markLines('added', now)]);
}

function markLines(kind: DiffLine['kind'], text: string): DiffLine[] {
  return (text.match(/[^\n]*\n|[^\n]+/g) ?? []).map((line) => ({ kind, text: line.replace(/\n$/, '') }));
}

/** Shortens long lines by what has not changed. A removed line is compared with the added line at the same place of its change. */
function abridge(lines: readonly DiffLine[]): DiffLine[] {
  const abridged = lines.map(({ kind, text }) => {
    const isCut = kind === 'same' && text.length > LONG_LINE_CHARS;
    return { kind, text: isCut ? `${cut(text, LONG_LINE_CHARS)}…` : text };
  });

  let removed: { text: string }[] = [];
  let partners = 0;
  for (const line of abridged) {
    const isNewChange = line.kind === 'same' || line.kind === 'gap';
    if (isNewChange) [removed, partners] = [[], 0];
    if (line.kind === 'removed') removed.push(line);

    const partner = line.kind === 'added' ? removed[partners++] : undefined;
    if (partner) [partner.text, line.text] = dropCommonEnds(partner.text, line.text);
  }
  return abridged;
}

function dropCommonEnds(old: string, now: string): [string, string] {
  if (Math.min(old.length, now.length) <= LONG_LINE_CHARS) return [old, now];

  const [a, b] = [[...old], [...now]];
  const shorter = Math.min(a.length, b.length);
  let head = 0;
  while (head < shorter && a[head] === b[head]) head++;
  let tail = 0;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;

  const start = Math.max(0, head - CONTEXT_CHARS);
  const dropped = Math.max(0, tail - CONTEXT_CHARS);
  const keep = (chars: string[]) =>
    `${start > 0 ? '…' : ''}${chars.slice(start, chars.length - dropped).join('')}${dropped > 0 ? '…' : ''}`;
  return [keep(a), keep(b)];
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
