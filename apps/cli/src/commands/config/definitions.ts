import { type VerbGroup, verb } from '../../parser/command.ts';
import {
  APPLY_FLAGS,
  DELETE_FLAGS,
  DIFF_FLAGS,
  GET_FLAGS,
  LAYER_FLAGS,
  LIST_FLAGS,
  PATCH_FLAGS,
  ROLLBACK_FLAGS,
  SET_FLAGS,
  STATUS_FLAGS,
} from './flags.ts';

const FORMATS = ['simple', 'json'] as const;
const LIST_FORMATS = [...FORMATS, 'table'] as const;
const EXIT_STATUS =
  'The exit status is 0 when every reader has the change, 6 if it was refused or rolled back, and 1 if it stands but a reader has not confirmed it.';

export const CONFIG: VerbGroup = {
  name: 'config',
  summary: 'Shared configuration, whose changes the running programs check first',
  children: [
    verb({
      name: 'apply',
      summary: 'Makes the registry agree with a folder, in one change',
      usage: 'FOLDER',
      description:
        'The folder has NAME.EXT for the default namespace, and NAMESPACE/NAME.EXT for others. ' +
        'Nothing is written unless all files are valid. A layer that this folder wrote is deleted when its file has gone. ' +
        `What somebody else has written is left alone, and the command fails if that differs from the folder. ${EXIT_STATUS}`,
      flags: APPLY_FLAGS,
      formats: LIST_FORMATS,
      run: async (call) => (await import('./apply.ts')).applyFolder(call),
    }),
    verb({
      name: 'delete',
      summary: "Deletes one namespace's layer of a configuration",
      usage: 'NAME',
      description: `The readers check what is left, as for any change. During the alarm NOSPACE, the history goes too. ${EXIT_STATUS}`,
      flags: DELETE_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./write.ts')).deleteConfig(call),
    }),
    verb({
      name: 'diff',
      summary: 'Compares two versions (default: the last change), or two namespaces',
      usage: 'NAME [VERSION [VERSION]]',
      description: 'If only one version is given, it is compared with the current value.',
      flags: DIFF_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./read.ts')).showDiff(call),
    }),
    verb({
      name: 'get',
      summary: 'Prints the value that readers get as JSON, or the given version of one layer',
      usage: 'NAME [VERSION]',
      flags: GET_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./read.ts')).showConfig(call),
    }),
    verb({
      name: 'history',
      summary: 'Lists the versions that are kept, the newest first',
      usage: 'NAME',
      flags: LAYER_FLAGS,
      formats: LIST_FORMATS,
      run: async (call) => (await import('./read.ts')).showHistory(call),
    }),
    verb({
      name: 'list',
      summary: 'Lists the configurations, with their versions and the state of their readers',
      flags: LIST_FLAGS,
      formats: LIST_FORMATS,
      run: async (call) => (await import('./status.ts')).showList(call),
    }),
    verb({
      name: 'patch',
      summary: 'Changes fields of a layer, and keeps the rest of its text',
      usage: 'NAME PATH=VALUE...',
      description:
        "A value is spelled as in the layer's format, as in limits.rate=30. " +
        `The command first waits for the end of a change of the layer that is under way. ${EXIT_STATUS}`,
      flags: PATCH_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./write.ts')).patchConfig(call),
    }),
    verb({
      name: 'rollback',
      summary: 'Undoes the last change, or restores the given version',
      usage: 'NAME [VERSION]',
      description:
        'Without a version, this ends a change that is under way. Otherwise each rollback goes one promoted version further ' +
        'back: after 1, 2 and 3 it gives 2, and then 1. A layer that has just been created is deleted. You can name any version that config history lists, including a later one.',
      flags: ROLLBACK_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./write.ts')).rollBackConfig(call),
    }),
    verb({
      name: 'set',
      summary: 'Writes a configuration from an argument, a file or standard input',
      usage: 'NAME [TEXT]',
      description: `The readers check the value, a few instances try it, and then all take it. ${EXIT_STATUS}`,
      flags: SET_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./write.ts')).setConfig(call),
    }),
    verb({
      name: 'status',
      summary: 'Says which reader has which version, and how the latest change went',
      usage: 'NAME [VERSION]',
      description: 'With a version, it lists only the readers that use it.',
      flags: STATUS_FLAGS,
      formats: LIST_FORMATS,
      run: async (call) => (await import('./status.ts')).showStatus(call),
    }),
  ],
};
