import { test } from 'node:test';
import { SEED, sampleCases } from '../../../../../test/support/stress.ts';
import { runConfigModel } from '../../../test/config-model.ts';

test('no client gets a value that no single revision had, through reconnections and compactions', async () => {
  for (const seed of sampleCases([SEED, SEED + 1])) await runConfigModel(seed);
});
