/** The `configs` of a service in `muster.yaml`, and the section of that name. */
import { isConfigName } from '@muster/contract';
import { type Fields, isMap } from '@muster/services';
import type { CommandLine, ConfigSpec } from '@muster/supervisor';
import { checkConfigs, type WrittenConfig } from '../supervisor/config-options.ts';
import { expand, type VariableScope } from '../supervisor/references.ts';
import { areTexts, isCommand } from './fields.ts';
import { checkMembers, refuse } from './mistakes.ts';

export const CONFIG_MEMBERS = ['source', 'target', 'check', 'reload'];

const isPattern = (text: string) => isConfigName(text.replace(/\*$/, 'a')) && !/\*./.test(text);

/** The section beside `services`. */
export const FOLDER_FIELDS = {
  configs: {
    type: 'list',
    expected: 'names of configurations, which may end in a star, such as [orders, "tenants/*"]',
    accepts: (names) => areTexts(names) && names.every(isPattern),
    help: 'The files of config/ that up applies for programs that read them with the SDK or over HTTP.',
  },
} satisfies Fields;

/** Throws a `FieldError` for the first mistake. */
export function readConfigs(entries: readonly unknown[], scope: VariableScope): ConfigSpec[] {
  return checkConfigs(entries.map((entry, index) => readEntry(`configs.${index}`, entry, scope)));
}

/** A name alone is a `source`. */
function readEntry(field: string, entry: unknown, scope: VariableScope): WrittenConfig {
  const members = isMap(entry) ? entry : { source: entry };
  checkMembers(field, members, CONFIG_MEMBERS);

  const { source, target, check, reload } = members as Record<string, unknown>;
  const names = typeof source === 'string' ? [source] : source;
  if (!areTexts(names)) refuse(`${field}.source`, 'expected the name of a configuration, or a list of names');
  if (target !== undefined && typeof target !== 'string')
    refuse(`${field}.target`, 'expected the name of a file, such as app.yaml');

  return {
    source: names.map((name) => expand(`${field}.source`, name, scope)),
    target: target && expand(`${field}.target`, target, scope),
    check: readCommand(`${field}.check`, check),
    reload: readCommand(`${field}.reload`, reload),
  };
}

/** A command is expanded when it runs, as that of the service is. */
function readCommand(field: string, written: unknown): CommandLine | undefined {
  if (written === undefined || isCommand(written)) return written;
  refuse(field, 'expected a command for the shell, or a list of its words');
}
