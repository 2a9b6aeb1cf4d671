/** `config list` and `config status`. */

import { printable } from '@muster/base';
import type {
  ConfigReader,
  ConfigReaderList,
  ConfigRollout,
  ConfigSummary,
  ConfigVersion,
  LayerId,
} from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import type { RunVerb } from '../../parser/command.ts';
import {
  describeAuthor,
  describeCounts,
  describeOutcome,
  describeScope,
  formatScope,
} from '../../print/config-words.ts';
import { listView } from '../../print/printer.ts';
import { badArgs } from '../../process/failure.ts';
import { openRegistry } from '../service/scope.ts';
import type { LIST_FLAGS, STATUS_FLAGS } from './flags.ts';
import { findBody, listConfigs, parseVersion, readLayer, readScope, sendAbout } from './layer.ts';
import { listUnreached, requireSuccess } from './outcome.ts';
import { followChange } from './progress.ts';

const READERS_MAX = 1000;

export const showList: RunVerb<typeof LIST_FLAGS> = async (call) => {
  if (call.args.length > 0)
    throw badArgs('config list takes no arguments: config status shows one configuration');

  const query = { ...readScope(call), all: call.flags.all, deleted: call.flags.deleted || undefined };
  const summaries = await listConfigs(await openRegistry(call), query);
  const head = ['NAME', 'NAMESPACE', 'VERSION', 'FORMAT', 'WHEN', 'LATEST CHANGE', 'READERS'];
  return listView(head, summaries.flatMap(toLayerRows), () => summaries);
};

/** The last two cells are about the whole configuration, so beside several layers they get a row of their own. */
export function toLayerRows({
  name,
  secret,
  layers,
  deleted = [],
  rollout,
  readers,
}: ConfigSummary): string[][] {
  const whole = [rollout?.state ?? '', describeCounts(readers)];
  const cells = [
    ...layers.map((layer) => [
      formatScope(layer),
      String(layer.version),
      secret ? `${layer.format} (secret)` : layer.format,
      layer.at ?? 'unknown',
    ]),
    ...deleted.map((layer) => [formatScope(layer), String(layer.version), '(deleted)', '']),
  ];
  if (cells.length <= 1) return [[name, ...(cells[0] ?? ['', '', '', '']), ...whole]];
  return [...cells.map((row) => [name, ...row, '', '']), [name, '(together)', '', '', '', ...whole]];
}

export const showStatus: RunVerb<typeof STATUS_FLAGS> = async (call) => {
  const layer = readLayer(call, 'status', 2);
  const version = parseVersion(call.args[1]);
  const registry = await openRegistry(call);

  const latest = await findBody(registry, configs.rollout(layer));
  const rollout = latest && call.flags.wait ? await followChange(call, registry, latest) : latest;
  const { body: list } = await registry.send(configs.readers(layer, { limit: READERS_MAX }));
  // Only this request fails for a misspelt name, because readers may wait for a configuration that does not exist yet.
  if (!rollout && list.counts.total === 0) await sendAbout(registry, layer, configs.layers(layer));

  const readers = list.readers.filter((reader) => version === undefined || reader.version === version);

  if (call.printer.format !== 'json') {
    const history = await findBody(registry, configs.history(layer));
    const lines = [...summarize(layer, rollout, list), ...describeUndoneWrite(history?.versions[0], rollout)];
    for (const line of lines) call.io.err(`${printable(line)}\n`);
  }
  const head = ['READER', 'SERVICE', 'NAMESPACE', 'VERSION', 'STATE', 'REASON'];
  await call.printer.print(
    listView(head, readers.map(toReaderRow), () => ({ ...layer, rollout, ...list, readers })),
  );

  if (rollout && call.flags.wait) requireSuccess(rollout);
};

function summarize(layer: LayerId, rollout: ConfigRollout | undefined, list: ConfigReaderList): string[] {
  const { counts, more, unknown = [] } = list;
  return [
    ...(rollout ? [describeLatest(layer, rollout)] : []),
    ...(rollout?.evidence ? [`It was ${rollout.evidence}`] : []),
    ...(rollout ? listUnreached(rollout) : []),
    `Readers of ${layer.name} in ${describeScope(layer)}: ${describeCounts(counts)}`,
    ...(more ? [`Warning: this lacks ${more} further readers`] : []),
    ...unknown.map((readers) => `Warning: this lacks ${readers}`),
  ];
}

/** Only a write of the key is refused without a change. */
function describeUndoneWrite(
  newest: ConfigVersion | undefined,
  rollout: ConfigRollout | undefined,
): string[] {
  const isOfChange = rollout?.layers.some(({ version }) => version === newest?.version);
  return newest?.state === 'refused' && !isOfChange
    ? [`Warning: version ${newest.version} is refused: ${newest.reason}`]
    : [];
}

function describeLatest({ name, ns, lane }: LayerId, rollout: ConfigRollout): string {
  const { layers, state, startedAt, reason, held } = rollout;
  const own = layers.find((layer) => layer.name === name && layer.ns === ns && layer.lane === lane);
  const change = `version ${own?.version} by ${describeAuthor(rollout)} at ${startedAt}`;
  return `Latest change: ${change}, ${describeOutcome(held && state === 'refused' ? 'held back' : state, reason)}`;
}

function toReaderRow(reader: ConfigReader): string[] {
  const { id, instance, service, address, version, state, trial, reason } = reader;
  return [
    instance ?? (address ? `${id} at ${address}` : id),
    service ?? '',
    formatScope(reader),
    String(version ?? 'none'),
    trial ? `${state} (trial)` : state,
    reason ?? '',
  ];
}
