/** Lists the commands and flags of all programs. Each line repeats its command, so that a diff needs no context. */

import { rootCommand } from '../../../apps/cli/src/commands/root.ts';
import type { Flags } from '../../../apps/cli/src/flags/flag.ts';
import { GLOBAL_FLAGS } from '../../../apps/cli/src/flags/globals.ts';
import { type Definition, isGroup } from '../../../apps/cli/src/parser/tree.ts';
import { FLAGS as GATEWAY_FLAGS } from '../../../apps/gateway/src/flags.ts';
import { ROOT } from '../../../apps/musterd/src/musterd.ts';
import {
  FLAGS,
  FORMER_NAMES,
  type MemberFlag,
  toEnvName,
} from '../../../apps/server/src/config/flag-table.ts';
import { IGNORED, IGNORED_BOOLEANS } from '../../../apps/server/src/config/unsupported-flags.ts';
import { parseBoolean } from '../../../packages/process/src/flag-values.ts';

const formatLines = (lines: readonly string[]) => `${lines.toSorted().join('\n')}\n`;
/** A duration keeps the text that it was parsed from. */
const formatValue = (value: unknown) => JSON.stringify((value as { text?: string }).text ?? value);

function listFlags(command: string, flags: Flags = {}): string[] {
  return Object.entries(flags).map(([name, { short, kind, choices, fallback }]) =>
    [
      `${command} --${name}`,
      short && `-${short}`,
      `<${choices?.join('|') ?? kind}>`,
      fallback !== undefined && `default ${formatValue(fallback)}`,
    ]
      .filter(Boolean)
      .join(' '),
  );
}

function listCommands(path: string, command: Definition): string[] {
  const children = isGroup(command) ? command.children : [];
  return [
    `${path} ${command.usage ?? ''}`.trimEnd(),
    ...listFlags(path, command.flags),
    ...children.flatMap((child) => listCommands(`${path} ${child.name}`, child)),
  ];
}

export async function formatMusterd(): Promise<string> {
  const children = await Promise.all(
    ROOT.children.map(async (branch) => ({ ...branch, ...('load' in branch && (await branch.load())) })),
  );
  const root = { ...ROOT, children };
  return formatLines(listCommands('musterd', root));
}

export const formatCtl = (): string =>
  formatLines(listCommands('musterd ctl', { ...rootCommand('musterd ctl'), flags: GLOBAL_FLAGS }));

/** Some defaults of the servers depend on the machine's memory. docs/reference/flags.md has them for a fixed heap. */
const formatServerFlag = (name: string, { parse }: MemberFlag<unknown>) =>
  `--${name} <${parse === parseBoolean ? 'bool' : 'value'}>`;

export const formatMember = (): string =>
  formatLines(
    [
      ...Object.entries<MemberFlag<unknown>>(FLAGS).map(
        ([name, flag]) => `${formatServerFlag(name, flag)} ${toEnvName(name, flag.own)}`,
      ),
      ...Object.entries(FORMER_NAMES).map(([former, name]) => `--${former} is --${name}`),
      ...Object.keys({ ...IGNORED, ...IGNORED_BOOLEANS }).map((name) => `--${name} is ignored`),
    ].map((line) => `musterd server ${line}`),
  );

export const formatGateway = (): string =>
  formatLines(
    Object.entries(GATEWAY_FLAGS).map(([name, flag]) => `musterd gateway ${formatServerFlag(name, flag)}`),
  );
