/** Two programs write `docs/benchmarks.md`. Each replaces its own part and keeps the other's. */
import { readFileSync, writeFileSync } from 'node:fs';

const PAGE = new URL('../../docs/benchmarks.md', import.meta.url);

/** The part about the store ends, and the part about calls begins, at this heading. */
export const CALLS_HEADING = '## Calls by name';

export function writePart(part: 'store' | 'calls', text: string, file: string | URL = PAGE): void {
  const [store = '', calls = ''] = readFileSync(file, 'utf8').split(
    new RegExp(`^(?=${CALLS_HEADING}$)`, 'm'),
  );
  const parts = { store, calls, [part]: text };
  writeFileSync(file, `${parts.store.trimEnd()}\n\n${parts.calls}`);
}
