import { buffer } from 'node:stream/consumers';
import { prefixEnd, printable, rawBytes, rawText } from '@muster/base';
import {
  type Config,
  type CopiedVersion as ConfigVersion,
  configKey,
  findRollback,
  isConfigName,
  jsonDifferences,
  planRestore,
  whyNotJson,
} from '@muster/contract';
import { string } from '../../flags/flag.ts';
import { nameUser } from '../../flags/globals.ts';
import { type Call, verb } from '../../parser/command.ts';
import { listView } from '../../print/printer.ts';
import { badArgs, Exit, Failure } from '../../process/failure.ts';
import { loadConfig, writeConfig } from './versions.ts';

type WriteCall = Call<typeof WRITE_CONFIG_FLAGS>;

const FORMATS = ['simple', 'json'] as const;
/** The most names, and the most changed paths, listed on one line. */
const LISTED_MAX = 20;
const CHANGES_SHOWN = 3;

async function say(
  call: WriteCall,
  name: string,
  written: ConfigVersion | undefined,
  passedOver: readonly number[] = [],
): Promise<void> {
  const { number, restores } = written ?? {};
  const again = restores === undefined ? '' : `, which is version ${restores} again`;
  const notJson = passedOver.map((skipped) => `; version ${skipped} is not JSON`).join('');
  await call.printer.print({
    simple: () => [
      written ? `${name} is at version ${number}${again}${notJson}\n` : `${name} is unchanged\n`,
    ],
    json: () => ({ name, changed: written !== undefined, version: number, restores }),
  });
}

function changesIn(former: ConfigVersion | undefined, { text }: ConfigVersion): string {
  if (!former) return '';
  const paths = jsonDifferences(former.text, text).map(({ path }) => path || 'all');
  const more = paths.length - CHANGES_SHOWN;
  return `${paths.slice(0, CHANGES_SHOWN).join(' ')}${more > 0 ? ` and ${more} more` : ''}`;
}

const WRITE_CONFIG_FLAGS = {
  by: string('Author of the change (default: the name in --user, or else the local user)'),
  note: string('Reason for the change, shown in the history'),
};

export const CONFIG_VERBS = [
  verb({
    name: 'diff',
    summary: 'Shows what has changed between two versions (default: the last change)',
    usage: 'NAME [VERSION [VERSION]]',
    description: 'If only one version is given, it is compared with the current value.',
    formats: FORMATS,
    async run(call) {
      const [name, from, to] = atMost(call, 3, 'diff');
      const config = await loadConfig(call, name);
      const before =
        from === undefined ? await findFormerVersion(call, config) : await findVersion(call, config, from);
      const after = to === undefined ? config.text : (await findVersion(call, config, to)).text;
      const found = jsonDifferences(before.text, after);
      const line = (sign: string, path: string, json: string | undefined) =>
        json === undefined ? [] : [`${sign} ${printable(path === '' ? json : `${path}: ${json}`)}\n`];
      return {
        simple: () =>
          found.flatMap((change) => [
            ...line('-', change.path, change.before),
            ...line('+', change.path, change.after),
          ]),
        json: () => found.map(({ path, before, after }) => ({ path, before, after })),
      };
    },
  }),
  verb({
    name: 'get',
    summary: 'Prints the current value, or the given version',
    usage: 'NAME [VERSION]',
    formats: FORMATS,
    async run(call) {
      const [name, version] = atMost(call, 2, 'get');
      const config = await loadConfig(call, name);
      const text = version === undefined ? config.text : (await findVersion(call, config, version)).text;
      if (text === undefined) throw await missing(call, name);
      return {
        simple: () => [text.endsWith('\n') ? text : `${text}\n`],
        json: () => ({ name, version: Number(version ?? config.versions.at(-1)?.number), text }),
      };
    },
  }),
  verb({
    name: 'history',
    summary: 'Lists the versions that are kept, the newest first',
    usage: 'NAME',
    formats: [...FORMATS, 'table'],
    async run(call) {
      const [name] = atMost(call, 1, 'history');
      const { versions } = await loadConfig(call, name);
      if (versions.length === 0) throw await missing(call, name);
      const newestFirst = versions.map((version, i) => ({ version, former: versions[i - 1] })).reverse();
      const rows = newestFirst.map(({ version, former }) => {
        const { number, at = 'unknown', by = 'unknown', note = '' } = version;
        return [String(number), at, by, changesIn(former, version), note];
      });
      const json = () =>
        newestFirst.map(({ version: { number, ...said } }) => ({ version: number, ...said }));
      return listView(['VERSION', 'WHEN', 'WHO', 'CHANGED', 'NOTE'], rows, json);
    },
  }),
  verb({
    name: 'rollback',
    summary: 'Undoes the last change, or restores the given version',
    usage: 'NAME [VERSION]',
    description:
      'Each further rollback goes one version further back: after 1, 2 and 3 it gives 2, and then 1. Versions that are not ' +
      'JSON are skipped. You can name any version that config history lists, including a later one.',
    flags: WRITE_CONFIG_FLAGS,
    formats: FORMATS,
    async run(call) {
      const [name, version] = atMost(call, 2, 'rollback');
      let passedOver: readonly number[] = [];
      const written = await writeConfig(call, name, async (config) => {
        const earlier = version === undefined ? await earlierThan(call, config) : undefined;
        const to = earlier?.version ?? (await findVersion(call, config, version as string));
        passedOver = earlier?.passedOver ?? [];
        const wrong = whyNotJson(to.text);
        if (wrong)
          throw new Failure(`version ${to.number} of ${name} is not JSON: ${wrong}`, Exit.INVALID_INPUT);
        return planRestore(to, call.flags.by || nameUser(call.globals), call.flags.note);
      });
      await say(call, name, written, passedOver);
    },
  }),
  verb({
    name: 'set',
    summary: 'Writes JSON from an argument or from standard input',
    usage: 'NAME [JSON]',
    description:
      'Writes the key config/<name>, which programs follow with muster.config(). They validate it and keep ' +
      'the last value that matched their schema.',
    flags: WRITE_CONFIG_FLAGS,
    formats: FORMATS,
    async run(call) {
      const [name, given, ...others] = call.args;
      if (others.length > 0)
        throw badArgs(`config set needs a name and JSON in one argument, got ${others.length} more`);
      const checked = nameIn(name, 'set');
      const text = given ?? rawText(await buffer(call.io.stdin)).trim();
      const wrong = whyNotJson(text);
      if (wrong) throw new Failure(`the value for ${checked} is not JSON: ${wrong}`, Exit.INVALID_INPUT);
      const written = await writeConfig(call, checked, () => ({
        text,
        by: call.flags.by || nameUser(call.globals),
        note: call.flags.note,
      }));
      await say(call, checked, written);
    },
  }),
];

/** Returns the version before the last change, or the last version if the key was deleted. */
async function findFormerVersion(call: Call, { name, text, versions }: Config): Promise<ConfigVersion> {
  const former = versions.at(text === undefined ? -1 : -2);
  if (former) return former;
  if (versions.length === 0) throw await missing(call, name);
  throw new Failure(`${name} has only one version: there is none before it`);
}

/** Finds the target of a `rollback` that names no version. */
async function earlierThan(
  call: Call,
  config: Config,
): Promise<{ readonly version: ConfigVersion; readonly passedOver: readonly number[] }> {
  const { name, versions } = config;
  if (versions.length === 0) throw await missing(call, name);
  const { from, target, notJson } = findRollback(config);
  if (target) return { version: target, passedOver: notJson };
  const current = from?.number ?? 'the current one';
  throw new Failure(`${name} has no version before ${current} that can be restored: see config history`);
}

async function findVersion(call: Call, { name, versions }: Config, wanted: string): Promise<ConfigVersion> {
  const found = versions.find(({ number }) => String(number) === wanted);
  if (found) return found;
  const oldest = versions[0];
  const newest = versions.at(-1);
  if (!oldest || !newest) throw await missing(call, name);
  throw new Failure(
    `${name} has no version ${wanted}: expected one from ${oldest.number} to ${newest.number}`,
  );
}

async function missing(call: Call, name: string): Promise<Failure> {
  const { api, options } = await call.connect();
  const key = rawBytes(configKey(''));
  const range = { key, rangeEnd: prefixEnd(key), keysOnly: true, limit: 1000 };
  const { kvs } = await api.range(range, options(call.signal)).catch(() => ({ kvs: [] }));
  const names = kvs.map((kv) => rawText(kv.key).slice(key.length)).filter(isConfigName);
  const there = names.slice(0, LISTED_MAX).map(printable).join(', ');
  return new Failure(`${configKey(name)} does not exist${there === '' ? '' : `; found ${there}`}`);
}

function atMost(call: Call, most: number, action: string): [name: string, ...rest: (string | undefined)[]] {
  const [name, ...others] = call.args;
  if (others.length >= most)
    throw badArgs(`config ${action} takes ${most} arguments at most, got ${call.args.length}`);
  return [nameIn(name, action), ...others];
}

function nameIn(name: string | undefined, action: string): string {
  if (isConfigName(name)) return name;
  throw badArgs(
    `config ${action} needs a name such as orders, without @ or spaces${name ? `, got ${name}` : ''}`,
  );
}
