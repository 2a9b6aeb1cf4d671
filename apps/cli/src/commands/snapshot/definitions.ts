import { FORMATS } from '../../flags/globals.ts';
import { verb } from '../../parser/command.ts';
import { RESTORE_FLAGS } from './flags.ts';

export const SNAPSHOT_VERBS = [
  verb({
    name: 'restore',
    summary: 'Restores a member snapshot to a Muster data directory',
    usage: 'FILE',
    flags: RESTORE_FLAGS,
    formats: FORMATS,
    run: async (call) => (await import('./snapshot.ts')).restoreSnapshot(call),
  }),
  verb({
    name: 'save',
    summary: 'Stores a member backend snapshot to a given file',
    usage: 'FILE',
    formats: FORMATS,
    run: async (call) => (await import('./snapshot.ts')).saveSnapshot(call),
  }),
  verb({
    name: 'status',
    summary: 'Gets backend snapshot status of a given file',
    usage: 'FILE',
    description: 'The items in the simple list are hash, revision, total keys, total size.',
    formats: ['simple', 'fields', 'json', 'table'],
    run: async (call) => (await import('./snapshot.ts')).showSnapshotStatus(call),
  }),
];
