/** Bugs that the model test of readers must find. `node test/tools/planted/config-readers.ts ID` runs it with one of them. */
import { plantWhileLoading } from './loading.ts';
import type { Planted } from './planted.ts';

const bug = (id: string, file: string, find: string, replace: string): Pick<Planted, 'id' | 'edits'> => ({
  id,
  edits: [{ file: `packages/configs/src/${file}`, find, replace }],
});

export const CONFIG_READER_BUGS = [
  bug(
    'layers-come-from-two-revisions',
    'readers/table-source.ts',
    'table.select(selection, change)',
    '[...table.select(selection, change).slice(0, 1), ...(await table.sync(), table.select(selection, change).slice(1))]',
  ),
  bug(
    'new-value-passes-for-the-current-one',
    'readers/subscription.ts',
    "if (this.state.take?.tag.hash === hash) return 'current';",
    "if (this.#heldOffer === undefined) return 'current';",
  ),
];

if (import.meta.main) {
  const planted = CONFIG_READER_BUGS.find(({ id }) => id === process.argv[2]);
  if (!planted) throw new Error(`expected one of ${CONFIG_READER_BUGS.map(({ id }) => id).join(', ')}`);
  plantWhileLoading(planted);
  const { runConfigModel } = await import('../../../packages/gateway/test/config-model.ts');
  for (let seed = 1; seed <= 200; seed++) await runConfigModel(seed);
}
