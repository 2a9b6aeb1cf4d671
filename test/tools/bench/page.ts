/** Each benchmark replaces its own section of `docs/benchmarks.md`, and keeps the others. */
import { readFileSync, writeFileSync } from 'node:fs';
import { PAGE, updateReadme } from './readme.ts';

export const HEADINGS = {
  summary: '## Summary',
  registry: '## The registry',
  store: '## The store',
  calls: '## Calls by name',
  busy: '## Calls to a busy service',
  proxy: '## The proxy',
  adapters: "## DNS and Consul's API",
};

/** `text` begins with the part's heading. */
export function writePart(part: keyof typeof HEADINGS, text: string, file: string | URL = PAGE): void {
  const sections = readFileSync(file, 'utf8').split(/^(?=## )/m);
  const written = sections.map((section) =>
    (section.startsWith(`${HEADINGS[part]}\n`) ? text : section).trimEnd(),
  );
  writeFileSync(file, `${written.join('\n\n')}\n`);
  if (file === PAGE) updateReadme();
}
