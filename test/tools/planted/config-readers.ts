/** Bugs that the model test of readers must find. `node test/tools/planted/config-readers.ts ID` runs it with one of them. */
import { plantWhileLoading } from './loading.ts';
import type { Planted } from './planted.ts';

const bug = (id: string, file: string, find: string, replace: string): Pick<Planted, 'id' | 'edits'> => ({
  id,
  edits: [{ file: `packages/configs/src/readers/${file}`, find, replace }],
});

export const CONFIG_READER_BUGS = [
  bug(
    'layers-come-from-two-revisions',
    'table-source.ts',
    'table.select(selection, change)',
    '[...table.select(selection, change).slice(0, 1), ...(await table.sync(), table.select(selection, change).slice(1))]',
  ),
  bug(
    'new-value-passes-for-the-current-one',
    'subscription.ts',
    "return isAccepted ? 'offer' : undefined;",
    "return isAccepted ? 'current' : undefined;",
  ),
];

if (import.meta.main) {
  const planted = CONFIG_READER_BUGS.find(({ id }) => id === process.argv[2]);
  if (!planted) throw new Error(`expected one of ${CONFIG_READER_BUGS.map(({ id }) => id).join(', ')}`);
  plantWhileLoading(planted);
  const { runConfigModel } = await import('../../../packages/gateway/test/config-model.ts');
  for (let seed = 1; seed <= 20; seed++) await runConfigModel(seed);
}
