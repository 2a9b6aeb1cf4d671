/** These examples of the last release are lines of files in `apps/examples`, so `runners.ts` assigns them to the tests of those files. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listEarlierBlocks, readEarlier } from '../../../tools/earlier-examples/blocks.ts';
import { RUNNERS, runsBlock } from '../../../tools/earlier-examples/runners.ts';

const blocks = listEarlierBlocks();
const toLines = (text: string): string[] => text.match(/\S.*/g) ?? [];

for (const runner of RUNNERS) {
  const { excerptOf } = runner;
  if (excerptOf === undefined) continue;

  test(`${excerptOf} has the lines of its excerpt, in their order`, () => {
    const [block, ...others] = blocks.filter((each) => runsBlock(runner, each));
    assert(block && others.length === 0, 'expected one example');
    const lines = toLines(readEarlier(excerptOf)).values();
    for (const shown of toLines(block.code))
      assert(
        lines.some((line) => line === shown),
        shown,
      );
  });
}
