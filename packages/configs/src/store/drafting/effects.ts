/** Tells what a dry run would change for the readers of each namespace. */
import type { ConfigEffect, ConfigRollout } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { Disclosure } from '../../worker/comparisons.ts';
import { ANSWER_ROOM, divideRoom } from '../../worker/room.ts';
import { type LayerId, toLayerId, toLayerKey } from '../layer-id.ts';
import type { StoreParts } from '../parts.ts';
import type { LayerVersion } from '../records.ts';
import type { ChangeDraft } from '../writer.ts';

export type Effects = Pick<ConfigRollout, 'effects' | 'moreEffects'>;

/** The versions that the readers in one place merge now, and those that they would merge. */
type Shift = { readonly place: LayerId; readonly before: LayerVersion[]; readonly after: LayerVersion[] };

/** Leaves out the namespaces whose value stays the same, and those with a layer that the client may not read. */
export async function listEffects(
  parts: StoreParts,
  draft: ChangeDraft,
  call: EtcdCallOptions,
): Promise<Effects> {
  const { texts, worker } = parts;
  const shifts = await listShifts(parts, draft, call);
  const compared = shifts.slice(0, ANSWER_ROOM.rows);
  const room = divideRoom(ANSWER_ROOM, compared.length);

  const effects: ConfigEffect[] = [];
  for (const shift of compared) {
    const before = await texts.loadLayers(shift.before);
    const after = await texts.loadLayers(shift.after, draft.texts);
    const shows = await chooseDisclosure(parts, shift, call);
    const found = await worker.run(call, 'compare', before, after, { shows, room });
    if (found.differences.length > 0 || found.more) effects.push({ ...toLayerId(shift.place), ...found });
  }

  const moreEffects = shifts.length - compared.length;
  return { effects, ...(moreEffects > 0 && { moreEffects }) };
}

async function listShifts(
  parts: StoreParts,
  { proposal }: ChangeDraft,
  call: EtcdCallOptions,
): Promise<Shift[]> {
  const { table, access } = parts;
  const names = new Set(proposal.layers.map(({ name }) => name));
  const all = [...[...names].flatMap((name) => table.listVersions(name)), ...proposal.layers];
  const places = [...new Map(all.map((layer) => [toLayerKey(layer), toLayerId(layer)])).values()];
  const readable = new Set((await access.filterReadable(places, call)).map(toLayerKey));

  places.sort((a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1));
  return places.flatMap((place) => {
    const selection = { ...place, names: [place.name] };
    const before = table.select(selection);
    const after = table.select(selection, proposal);
    const isUntouched =
      before.length === after.length && before.every((version, at) => version === after[at]);
    const isReadable = [...before, ...after].every((layer) => readable.has(toLayerKey(layer)));
    return isUntouched || !isReadable ? [] : { place, before, after };
  });
}

/** A dry run's output ends up in the logs of pipelines, so it never has the values or the names of a secret. */
async function chooseDisclosure(
  { access }: StoreParts,
  { before, after }: Shift,
  call: EtcdCallOptions,
): Promise<Disclosure> {
  for (const version of before)
    if (version.secret && !(await access.mayReadSecret(version, call))) return 'existence';
  return [...before, ...after].some(({ secret }) => secret) ? 'kinds' : 'values';
}
