import manifest from '../../package.json' with { type: 'json' };
import type { Run } from '../parser/command.ts';

/** The etcd API whose messages it speaks. */
const API_VERSION = '3.7';

export const version: Run = async (call) => {
  call.io.out(`musterd ctl version: ${manifest.version}\nAPI version: ${API_VERSION}\n`);
};
