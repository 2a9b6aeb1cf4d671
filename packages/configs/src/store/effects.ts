/** Tells what a dry run would change for the readers of each namespace. */
import type { ConfigEffect } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { listDifferences, mergeLayers } from '../values/index.ts';
import { listBlindDifferences } from './drafts.ts';
import { type LayerId, toLayerId, toLayerKey } from './layer-id.ts';
import type { StoreParts } from './parts.ts';
import type { Version } from './records.ts';
import type { Draft } from './writer.ts';

/** Leaves out the namespaces whose value stays the same, and those with a layer that the client may not read. */
export async function listEffects(
  parts: StoreParts,
  draft: Draft,
  call: CallOptions,
): Promise<ConfigEffect[]> {
  const { table, texts, access, store } = parts;
  const names = new Set(draft.proposal.layers.map(({ name }) => name));
  const all = [...[...names].flatMap((name) => table.listVersions(name)), ...draft.proposal.layers];
  const places = [...new Map(all.map((layer) => [toLayerKey(layer), toLayerId(layer)])).values()];
  const readable = new Set((await access.filterReadable(places, call)).map(toLayerKey));

  const merge = async (layers: readonly Version[]) => {
    const loaded = await Promise.all(
      layers.map((version) => draft.texts.get(version.textId ?? '') ?? texts.load(version)),
    );
    return loaded.length === 0 ? undefined : mergeLayers(loaded.map(({ json }) => json));
  };
  const mayReadAll = async (secrets: readonly LayerId[]) => {
    for (const id of secrets) if (!(await access.mayReadSecret(id, call))) return false;
    return true;
  };

  const effects: ConfigEffect[] = [];
  for (const place of places.sort((a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1))) {
    const selection = { ...place, names: [place.name] };
    const before = table.select(selection);
    const after = table.select(selection, draft.proposal);
    const isUntouched =
      before.length === after.length && before.every((version, at) => version === after[at]);
    if (isUntouched || ![...before, ...after].every((layer) => readable.has(toLayerKey(layer)))) continue;

    // A dry run's output ends up in the logs of pipelines, so it never has the values of a secret.
    const secrets = [...before, ...after].filter(({ secret }) => secret);
    const compare = (await mayReadAll(before.filter(({ secret }) => secret)))
      ? listDifferences
      : listBlindDifferences;
    const found = compare(await merge(before), await merge(after));
    const differences = secrets.length > 0 ? found.map(({ path, change }) => ({ path, change })) : found;
    if (differences.length > 0) effects.push({ ...place, differences });
    await store.pause();
  }
  return effects;
}
