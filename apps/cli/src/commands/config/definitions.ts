import { string } from '../../flags/flag.ts';
import { type Group, verb } from '../../parser/command.ts';

const FORMATS = ['simple', 'json'] as const;

export const WRITE_CONFIG_FLAGS = {
  by: string('Author of the change (default: the name in --user, or else the local user)'),
  note: string('Reason for the change, shown in the history'),
};

export const CONFIG: Group = {
  name: 'config',
  summary: 'Live configuration of services, with its history',
  children: [
    verb({
      name: 'diff',
      summary: 'Shows what has changed between two versions (default: the last change)',
      usage: '<name> [<version> [<version>]]',
      description: 'If only one version is given, it is compared with the current value.',
      formats: FORMATS,
      load: async () => (await import('./config.ts')).configDiff,
    }),
    verb({
      name: 'get',
      summary: 'Prints the current value, or the given version',
      usage: '<name> [<version>]',
      formats: FORMATS,
      load: async () => (await import('./config.ts')).configGet,
    }),
    verb({
      name: 'history',
      summary: 'Lists the versions that are kept, the newest first',
      usage: '<name>',
      formats: [...FORMATS, 'table'],
      load: async () => (await import('./config.ts')).configHistory,
    }),
    verb({
      name: 'rollback',
      summary: 'Undoes the last change, or restores the given version',
      usage: '<name> [<version>] [options]',
      description:
        'Each further rollback goes one version further back: after 1, 2 and 3 it gives 2, and then 1. Versions that are not ' +
        'JSON are skipped. You can name any version that config history lists, including a later one.',
      flags: WRITE_CONFIG_FLAGS,
      formats: FORMATS,
      load: async () => (await import('./config.ts')).configRollback,
    }),
    verb({
      name: 'set',
      summary: 'Writes JSON from an argument or from standard input',
      usage: '<name> [<json>] [options]',
      description:
        'Writes the key config/<name>, which programs follow with muster.config(). They validate it and keep ' +
        'the last value that matched their schema.',
      flags: WRITE_CONFIG_FLAGS,
      formats: FORMATS,
      load: async () => (await import('./config.ts')).configSet,
    }),
  ],
};
