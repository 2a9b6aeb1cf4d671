/** Hands the examples in the last release's documents to the tests of this folder. `test/tools/earlier-examples` counts them. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';
import { ROOT } from '../../../../apps/dev/src/repository.ts';
import { type Block, listEarlierBlocks } from '../../../tools/earlier-examples/blocks.ts';
import { COMMIT } from '../../../tools/earlier-examples/release.ts';
import { RUNNERS, runsBlock } from '../../../tools/earlier-examples/runners.ts';

/** Each key is a text of an example, such as an address, and its value stands in for it here. */
type Substitutions = Readonly<Record<string, string | number>>;

/** The examples that `runners.ts` assigns to one file of tests. */
export class Examples {
  readonly #blocks: readonly Block[];
  readonly #taken = new Set<Block>();

  constructor(testFile: string) {
    const runners = RUNNERS.filter(({ file }) => file === relative(ROOT, testFile));
    this.#blocks = listEarlierBlocks().filter((block) => runners.some((runner) => runsBlock(runner, block)));
  }

  /** Returns the code of the only example on `page` that contains `words`. */
  take(page: string, words: string, substitutions: Substitutions = {}): string {
    const [block, ...others] = this.#blocks.filter((each) => each.page === page && each.code.includes(words));
    assert(block && others.length === 0, `expected one example in ${page} with: ${words}`);
    this.#taken.add(block);
    return substitute(block.code, substitutions);
  }

  /** A file's last test calls this, so that no example counts without having run. */
  assertAllTaken(): void {
    assert.deepEqual([...new Set(this.#blocks).difference(this.#taken)], []);
  }
}

/** Replaces all texts in one pass, so that none is found in another's replacement. */
export function substitute(code: string, substitutions: Substitutions): string {
  const texts = Object.keys(substitutions);
  for (const text of texts) assert(code.includes(text), `expected ${text} in:\n${code}`);
  if (texts.length === 0) return code;

  const pattern = new RegExp(texts.map((text) => RegExp.escape(text)).join('|'), 'g');
  return code.replace(pattern, (text) => String(substitutions[text]));
}

/** Copies the files that the release had in `apps/examples/NAME` into `folder`. */
export function copyEarlierExample(name: string, folder: string): void {
  const input = execFileSync('git', ['archive', `${COMMIT}:apps/examples/${name}`], { cwd: ROOT });
  execFileSync('tar', ['-x', '-C', folder], { input });
}
