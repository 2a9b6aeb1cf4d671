/** Finds the layers of which running readers have a newer version than the store, as after a restore. */
import { type ConfigReader, type ConfigSummary, DEFAULT_NAMESPACE, type LayerId } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import type { RegistryClient } from '../../client/registry.ts';
import { describeReader, toScopeFlags } from '../../print/config-words.ts';
import type { Remark } from './survey.ts';

/** The report begins with such a finding, because every new instance does harm until it is mended. */
type UrgentRemark = Remark & { readonly isUrgent?: true };

/** The readers that are ahead, among all readers of one configuration. */
type Sighting = { readonly summary: ConfigSummary; readonly readers: readonly ConfigReader[] };

const nameWithFlags = (layer: LayerId): string => layer.name + toScopeFlags(layer);

export async function checkNewerValues(
  registry: RegistryClient,
  summaries: readonly ConfigSummary[],
): Promise<UrgentRemark[]> {
  const sightings: Sighting[] = [];
  for (const summary of summaries.filter(({ readers }) => readers.ahead > 0)) {
    const { body } = await registry.send(configs.readers({ name: summary.name, ns: DEFAULT_NAMESPACE }));
    sightings.push({ summary, readers: body.readers.filter(({ state }) => state === 'ahead') });
  }

  const byName = new Map(summaries.map((summary) => [summary.name, summary]));
  const pairs = sightings.flatMap(({ summary, readers }) =>
    readers.flatMap((reader) => listNewerLayers(reader, summary, byName).map((layer) => ({ layer, reader }))),
  );
  const byLayer = [...Map.groupBy(pairs, ({ layer }) => nameWithFlags(layer))].sort(([a], [b]) =>
    a.localeCompare(b),
  );
  return byLayer.map(([, found]) => {
    const { layer } = found[0] as (typeof found)[number];
    const readers = [...new Map(found.map(({ reader }) => [reader.id, reader])).values()];
    return describe(layer, readers, byName.get(layer.name));
  });
}

/** A reader of several names is ahead in all their lists. If none of its layers is newer, it has seen one deleted. */
function listNewerLayers(
  reader: ConfigReader,
  seenIn: ConfigSummary,
  byName: ReadonlyMap<string, ConfigSummary>,
): LayerId[] {
  const isSame = (a: LayerId, b: LayerId): boolean => nameWithFlags(a) === nameWithFlags(b);
  const findStored = (layer: LayerId) =>
    byName.get(layer.name)?.layers.find((stored) => isSame(stored, layer));
  const newer = reader.layers.filter((layer) => layer.version > (findStored(layer)?.version ?? 0));
  if (newer.length > 0) return newer;

  const isInReach = ({ ns, lane }: LayerId): boolean =>
    lane === undefined
      ? ns === DEFAULT_NAMESPACE || ns === reader.ns
      : ns === reader.ns && lane === reader.lane;
  return seenIn.layers.filter(
    (stored) => isInReach(stored) && !reader.layers.some((own) => isSame(own, stored)),
  );
}

/** `summary` is absent for a name that the store lacks, which may have been a secret. */
function describe(
  layer: LayerId,
  readers: readonly ConfigReader[],
  summary: ConfigSummary | undefined,
): UrgentRemark {
  const count = summary ? `${readers.length} of the ${summary.readers.total}` : readers.length;
  const fact = `${count} readers of ${layer.name} keep a value that is newer than the store's, as after a restore, such as ${describeReader(readers[0] as ConfigReader)}.`;
  const command = `musterd ctl config set ${nameWithFlags(layer)}`;
  if (summary && !summary.secret)
    return {
      problem: `${fact} New instances start with the older one.`,
      remedy: `Choose the value, and publish it even if the store has it: ${command} --file FILE`,
    };

  return {
    isUrgent: true,
    problem: `${fact} New instances start ${summary ? 'with the older password, which may no longer work' : 'without it'}.`,
    remedy: `Restart none of them before you have published the value that holds: ${command} --secret --file FILE`,
  };
}
