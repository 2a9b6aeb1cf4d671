/** `config get`, `history` and `diff`. */

import { printable, printableLines } from '@muster/base';
import {
  type ConfigOrigins,
  type ConfigVersion,
  decodeBinaryValue,
  decodeVerbatim,
  type LayerId,
  toBase64,
} from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { findProblem, type RegistryClient } from '../../client/registry.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import {
  count,
  describeAuthor,
  describeOutcome,
  formatScope,
  summarizeFields,
} from '../../print/config-words.ts';
import { listView, type PrintView, rowText } from '../../print/printer.ts';
import { badArgs } from '../../process/failure.ts';
import { inParallel } from '../../process/parallel.ts';
import { openRegistry } from '../service/scope.ts';
import type { DIFF_FLAGS, GET_FLAGS, LAYER_FLAGS } from './flags.ts';
import { findBody, parseVersion, readLayer, sendAbout } from './layer.ts';

const CONCURRENCY = 8;

export const showConfig: RunVerb<typeof GET_FLAGS> = async (call) => {
  const layer = readLayer(call, 'get', 2);
  const wanted = parseVersion(call.args[1]);
  const registry = await openRegistry(call);
  if (call.flags.source) return showSource(call, registry, layer, wanted);

  const { body: text, header } = await sendAbout(registry, layer, configs.get(layer, { version: wanted }));
  const version = wanted ?? Number(header('muster-config-version'));
  return {
    simple: () => [toOutput(call, decodeBinaryValue(text) ?? (text.endsWith('\n') ? text : `${text}\n`))],
    json: () => ({ ...layer, version, text }),
  };
};

/** The origins are those of the current value, so an earlier version has none. */
async function showSource(
  call: VerbCall,
  registry: RegistryClient,
  layer: LayerId,
  wanted: number | undefined,
): Promise<PrintView> {
  const origins =
    wanted === undefined ? (await sendAbout(registry, layer, configs.layers(layer))).body : undefined;
  if (origins && call.printer.format === 'simple') call.io.err(formatOrigins(origins));

  const { body, header } = await sendAbout(registry, layer, configs.bytes(layer, { version: wanted }));
  const version = wanted ?? Number(header('muster-config-version'));
  const format = header('muster-config-format');
  const text = format === 'binary' ? undefined : decodeVerbatim(body);
  const content = text === undefined ? { textBase64: toBase64(body) } : { text };
  return {
    simple: () => [toOutput(call, text ?? body)],
    json: () => ({ ...layer, version, format, ...content, ...origins }),
  };
}

function formatOrigins({ layers, values, more }: ConfigOrigins): string {
  const rows = values.map(({ path, layer: index }) => {
    const layer = layers[index];
    return [path || 'all', layer ? formatScope(layer) : '', String(layer?.version)];
  });
  const rest = more ? `The list leaves out ${count(more, 'field')}\n` : '';
  return [['FIELD', 'NAMESPACE', 'VERSION'], ...rows].map(rowText).join('') + rest;
}

/** A pipe or a file gets the text byte for byte. A terminal gets no control characters. */
function toOutput({ io }: VerbCall, content: string | Uint8Array): string | Uint8Array {
  if (!io.outIsTerminal) return content;
  if (typeof content === 'string') return printableLines(content.replaceAll('\r\n', '\n'));
  return `A binary file of ${content.length} bytes. To get it, redirect the output to a file.\n`;
}

export const showHistory: RunVerb<typeof LAYER_FLAGS> = async (call) => {
  const layer = readLayer(call, 'history');
  const registry = await openRegistry(call);
  const { versions } = (await sendAbout(registry, layer, configs.history(layer))).body;
  const texts = call.printer.format === 'json' ? await readTexts(registry, layer, versions) : undefined;

  const rows = versions.map((version, i) => [
    String(version.version),
    version.at ?? 'unknown',
    describeAuthor(version),
    describeChange(version, i === versions.length - 1),
    getNote(version) ?? '',
    describeState(version),
  ]);
  const json = () =>
    versions.map((version) => ({
      ...version,
      by: version.by ?? version.for,
      note: getNote(version),
      text: texts?.get(version.version),
    }));
  return listView(['VERSION', 'WHEN', 'WHO', 'CHANGED', 'NOTE', 'STATE'], rows, json);
};

function describeChange({ deleted, fields }: ConfigVersion, isOldest: boolean): string {
  if (deleted) return 'deleted';
  return fields && !isOldest ? summarizeFields(fields) : '';
}

function getNote({ note, restores }: ConfigVersion): string | undefined {
  return note ?? (restores === undefined ? undefined : `as version ${restores}`);
}

function describeState({ state, current, reason }: ConfigVersion): string {
  return describeOutcome(current ? 'current' : state, reason);
}

/** Returns the JSON of each version that has a value. A listing never shows that of a secret. */
async function readTexts(registry: RegistryClient, layer: LayerId, versions: readonly ConfigVersion[]) {
  const texts = new Map<number, string | undefined>();
  const origins = await findBody(registry, configs.layers(layer));
  if (!origins || origins.secret) return texts;

  // A text that was found in the key may have no value.
  const readText = (version: number) =>
    findBody(registry, configs.get(layer, { version })).catch((error) =>
      findProblem(error)?.code === 'UNPROCESSABLE' ? undefined : Promise.reject(error),
    );
  const left = versions.filter(({ deleted }) => !deleted).values();
  await inParallel(CONCURRENCY, async () => {
    for (const { version } of left) texts.set(version, await readText(version));
  });
  return texts;
}

export const showDiff: RunVerb<typeof DIFF_FLAGS> = async (call) => {
  const layer = readLayer(call, 'diff', 3);
  const versions = call.args.slice(1).map(parseVersion);
  const named = [call.flags.from || undefined, call.flags.to || undefined];
  if (versions.length > 0 && named.some(Boolean))
    throw badArgs('config diff takes versions, or --from and --to, not both');

  const [from, to] = versions.length > 0 ? versions : named;
  const registry = await openRegistry(call);
  const { body } = await sendAbout(registry, layer, configs.diff(layer, { from, to }));
  const { differences, more } = body;
  // The JSON is a bare list, which has no place for this number.
  if (more && call.printer.format === 'json')
    call.io.err(`Warning: the list leaves out ${count(more, 'field')}\n`);

  // A misspelt namespace has the default value, like any that has no layer.
  const bare = [body.from === 0 && named[0], body.to === 0 && named[1]].filter(
    (side) => typeof side === 'string',
  );
  for (const side of bare) call.io.err(`Note: ${layer.name} has no layer in ${printable(side)}\n`);

  const { formatDifferences } = await import('./differences.ts');
  return { simple: () => formatDifferences(body), json: () => differences };
};
