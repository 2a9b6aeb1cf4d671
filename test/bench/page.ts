/** Two programs write `docs/benchmarks.md`. Each replaces its own part and keeps the others. */
import { readFileSync, writeFileSync } from 'node:fs';

const PAGE = new URL('../../docs/benchmarks.md', import.meta.url);

/** The part about the store ends, and the part about calls begins, at this heading. */
export const CALLS_HEADING = '## Calls by name';
/** From this heading on, the page is written by hand. */
const NOTES_HEADING = '## Neighbours';

export function writePart(part: 'store' | 'calls', text: string, file: string | URL = PAGE): void {
  const [measured = '', notes = ''] = splitAt(readFileSync(file, 'utf8'), NOTES_HEADING);
  const [store = '', calls = ''] = splitAt(measured, CALLS_HEADING);
  const parts = Object.values({ store, calls, notes, [part]: text }).map((one) => one.trimEnd());
  writeFileSync(file, `${parts.filter((one) => one !== '').join('\n\n')}\n`);
}

const splitAt = (text: string, heading: string): string[] => text.split(new RegExp(`^(?=${heading}$)`, 'm'));
