import { MUSTER_COMMIT, MUSTER_VERSION } from '@muster/daemon/version';
import type { RunVerb } from '../parser/command.ts';

/** The etcd API whose messages it speaks. */
const API_VERSION = '3.7';

export const version: RunVerb = async (call) => {
  call.io.out(
    `musterd ctl version: ${MUSTER_VERSION}\nAPI version: ${API_VERSION}\nGit SHA: ${MUSTER_COMMIT}\n`,
  );
};
