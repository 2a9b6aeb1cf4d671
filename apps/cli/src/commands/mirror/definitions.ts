import { FORMATS } from '../../flags/globals.ts';
import { verb } from '../../parser/command.ts';
import { MIRROR_FLAGS } from './flags.ts';

export const MAKE_MIRROR = verb({
  name: 'make-mirror',
  summary: 'Makes a mirror at the destination etcd cluster',
  usage: 'DESTINATION',
  flags: MIRROR_FLAGS,
  formats: FORMATS,
  run: async (call) => (await import('./mirror.ts')).makeMirror(call),
});
