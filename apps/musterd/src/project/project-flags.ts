import { bool, int } from '@muster/cli/command-line';

const UNSET = { fallback: undefined };

/** The flags with which plain `musterd` and `musterd up` start the project's registry. A flag that is not given is `undefined`. */
export const PROJECT_FLAGS = {
  ephemeral: { ...bool('Keep no data.'), ...UNSET },
  port: { ...int('Use this port instead of 2379, and the next one for peers.'), ...UNSET },
  members: { ...int('Start a cluster of this many members, which you can kill.'), ...UNSET },
  'local-proxy': {
    ...int('Serve http://NAME.localhost:N/ instead of port 7878. 0 turns the proxy off.'),
    ...UNSET,
  },
};
