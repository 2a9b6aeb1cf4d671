/** Bugs that the catalog's model test must find. `node test/tools/planted/registry.ts ID` runs it with one of them. */
import { plantWhileLoading } from './loading.ts';
import type { Planted } from './planted.ts';

const bug = (id: string, file: string, find: string, replace: string): Pick<Planted, 'id' | 'edits'> => ({
  id,
  edits: [{ file: `packages/registry/src/${file}`, find, replace }],
});

export const REGISTRY_BUGS = [
  bug(
    'read-does-not-wait-for-the-watch',
    'catalog/view.ts',
    'this.revision >= least ? least',
    'true ? least',
  ),
  bug(
    'late-deletion-is-overlooked',
    'catalog/view.ts',
    'this.#services.keys(service) === print.keys',
    'true',
  ),
  bug('answer-outlives-a-change', 'catalog/services.ts', 'this.#state = this.#snapshot =', 'this.#state ='),
  bug(
    'read-needs-no-permission',
    'store/instances.ts',
    'uncounted: true }, call)',
    'uncounted: true }, { ...call, internal: true })',
  ),
];

if (import.meta.main) {
  const planted = REGISTRY_BUGS.find(({ id }) => id === process.argv[2]);
  if (!planted) throw new Error(`expected one of ${REGISTRY_BUGS.map(({ id }) => id).join(', ')}`);
  plantWhileLoading(planted);
  const { runModel } = await import('../../../packages/registry/test/model.ts');
  for (let seed = 1; seed <= 20; seed++) await runModel(seed);
}
