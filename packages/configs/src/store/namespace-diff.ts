/** Compares what the readers of a configuration get in two namespaces or lanes. */
import type { ConfigDiff } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { noSuchLayer } from './history.ts';
import { type LayerId, toDefaultLayer } from './layer-id.ts';
import type { StoreParts } from './parts.ts';
import type { LayerVersion } from './records.ts';

/** Both sides have the same name. Rejects with NOT_FOUND if neither has a value. */
export async function diffNamespaces(
  { table, access, texts, worker }: StoreParts,
  from: LayerId,
  to: LayerId,
  call: EtcdCallOptions,
): Promise<ConfigDiff> {
  await access.checkHistory([toDefaultLayer(from.name), from, to], call);
  await table.sync();

  const select = ({ name, ns, lane }: LayerId): LayerVersion[] => table.select({ names: [name], ns, lane });
  const getNumber = (id: LayerId): number => table.getCurrent(id)?.version ?? 0;
  const [before, after] = [select(from), select(to)];
  const numbers = { from: getNumber(from), to: getNumber(to) };
  const layers = [...new Set([...before, ...after])];
  if (layers.length === 0) throw noSuchLayer(from);
  await access.checkHistory(layers, call);

  // A client that may publish a secret in one namespace must not learn whether another has the same value.
  const secrets = layers.filter(({ secret }) => secret);
  const permissions = await Promise.all(secrets.map((id) => access.mayReadSecret(id, call)));
  const isHidden = permissions.includes(false);

  const [former, latter] = await Promise.all([texts.loadLayers(before), texts.loadLayers(after)]);
  const compared = await worker.run(call, 'compare', former, latter, {
    shows: isHidden ? 'existence' : 'values',
  });
  return { ...numbers, ...(isHidden && { hidden: true }), ...compared };
}
