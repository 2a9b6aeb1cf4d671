/** Refuses a change after which the layers of a name would not do what their authors mean. */
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { ConfigTextError, type StackedLayer } from '../../values/index.ts';
import { toLayerId, toLayerKey } from '../layer-id.ts';
import type { StoreParts } from '../parts.ts';
import type { LayerVersion } from '../records.ts';
import type { ChangeDraft } from '../writer.ts';

/** One task checks stacks with about this much text, so that it ends well within the worker's limits. */
const TASK_BYTES = 2 * 1024 * 1024;
const TASK_STACKS_MAX = 200;

/** Rejects with BAD_REQUEST. */
export async function checkDraft(
  parts: StoreParts,
  draft: ChangeDraft,
  call: EtcdCallOptions,
): Promise<void> {
  const { table, texts, worker } = parts;
  // A rollback must always be possible, and a secret's other layers are written again as they are.
  const isChanged = (version: LayerVersion) =>
    !version.deleted && !version.restores && version.sourceHash !== table.getCurrent(version)?.sourceHash;
  const changed = new Set(draft.proposal.layers.filter(isChanged));

  const bySecrecy = Map.groupBy(listStacks(parts, draft, changed), (stack) =>
    stack.some(({ secret }) => secret),
  );
  for (const stacks of [...bySecrecy.values()].flatMap(groupStacks)) {
    const versions = [...new Set(stacks.flat())];
    const loaded = await texts.loadStack(versions, draft.texts);
    const layers = new Map(
      versions.map((version, at) => [version, { ...loaded[at], isNew: changed.has(version) }]),
    );
    const loadedStacks = stacks.map((stack) => stack.map((version) => layers.get(version) as StackedLayer));
    await worker.run(call, 'checkStacks', loadedStacks).catch((error) => {
      if (!(error instanceof ConfigTextError)) throw error;
      const detail = versions.some(({ secret }) => secret) ? error.omitNames().message : error.message;
      throw new KvError('BAD_REQUEST', { detail });
    });
  }
}

/** Lists what the readers of each namespace and lane would merge, if that has a changed layer and another one. */
function listStacks(
  { table }: StoreParts,
  { proposal }: ChangeDraft,
  changed: ReadonlySet<LayerVersion>,
): LayerVersion[][] {
  const proposed = Map.groupBy(proposal.layers, ({ name }) => name);
  const names = new Set(Array.from(changed, ({ name }) => name));
  return [...names].flatMap((name) => {
    const layers = proposed.get(name) as LayerVersion[];
    const places = new Map(
      [...table.listVersions(name), ...layers].map((layer) => [toLayerKey(layer), toLayerId(layer)]),
    );
    if (places.size === 1) return [];

    const stacks = Array.from(places.values(), (place) =>
      table.select({ ...place, names: [name] }, { layers }),
    );
    return stacks.filter((stack) => stack.length > 1 && stack.some((version) => changed.has(version)));
  });
}

/** The lowest layer of a stack is not counted if the stack before it has the same. */
function groupStacks(stacks: readonly LayerVersion[][]): LayerVersion[][][] {
  const groups: LayerVersion[][][] = [];
  let bytes = 0;
  for (const stack of stacks) {
    const group = groups.at(-1);
    const isFull = !group || bytes > TASK_BYTES || group.length === TASK_STACKS_MAX;
    const unshared = !isFull && group.at(-1)?.[0] === stack[0] ? stack.slice(1) : stack;
    bytes = unshared.reduce((sum, version) => sum + (version.bytes ?? 0), isFull ? 0 : bytes);
    if (isFull) groups.push([stack]);
    else group.push(stack);
  }
  return groups;
}
