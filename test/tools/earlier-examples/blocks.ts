/** Reads the files of the earlier release, and the examples in its documents. */
import { execFileSync } from 'node:child_process';
import { matchesGlob } from 'node:path';
import { ROOT } from '../../../apps/dev/src/repository.ts';
import { COMMIT } from './release.ts';

/** A fenced block of a document. */
export type Block = {
  /** The document's path from the root. */
  readonly page: string;
  /** The word after the opening fence. */
  readonly language: string;
  readonly code: string;
};

/** A glob of pages, and a pattern for some of their blocks. The pattern sees a block's language, a line break and its code. */
export type Selection = Readonly<Record<string, RegExp>>;

const OUTPUT_BYTES_MAX = 64 * 2 ** 20;
/** These blocks show output or a diagram. */
const NO_EXAMPLES = ['text', 'mermaid'];

export const git = (cwd: string, ...args: readonly string[]): string =>
  execFileSync('git', args, { cwd, encoding: 'utf8', maxBuffer: OUTPUT_BYTES_MAX });

export const readEarlier = (path: string): string => git(ROOT, 'show', `${COMMIT}:${path}`);

export function listEarlierBlocks(): Block[] {
  const paths = git(ROOT, 'ls-tree', '-r', '--name-only', COMMIT).split('\n');
  const pages = paths.filter((path) => path.endsWith('.md'));
  return pages.flatMap(listBlocks).filter(({ language }) => !NO_EXAMPLES.includes(language));
}

function listBlocks(page: string): Block[] {
  const found = readEarlier(page).matchAll(/^ *```(\w+)\n(.*?)^ *```/gms);
  return [...found].map(([, language = '', code = '']) => ({ page, language, code }));
}

export function selects(selection: Selection, { page, language, code }: Block): boolean {
  return Object.entries(selection).some(
    ([pages, pattern]) => matchesGlob(page, pages) && pattern.test(`${language}\n${code}`),
  );
}
