import type { Rolldown } from 'tsdown';

/** A chunk takes the files whose paths hold one of these texts, and all that they import, unless an earlier chunk has it. */
const CHUNKS: Readonly<Record<string, readonly string[]>> = {
  base: [
    'packages/base/',
    'packages/contract/',
    'packages/services/src/keys/',
    'packages/process/src/node-clock.ts',
  ],
  admission: ['packages/admission/'],
  // This also takes what `ctl` shares with the other commands, so that they need not load `ctl`.
  commands: [
    'apps/musterd/src/musterd.ts',
    'apps/musterd/src/client/login-store.ts',
    'packages/disk/src/data-dir/default-path.ts',
  ],
  ctl: ['apps/musterd/src/client/ctl.ts'],
};

/**
 * The chunks that the short commands load. By itself the bundler makes a chunk for each set of commands that share a module. A
 * command then loads a hundred tiny files, and each costs it as much as 30 kB of cached code does.
 */
export const PROGRAM_CHUNKS: Rolldown.CodeSplittingGroup[] = Object.entries(CHUNKS).map(([name, paths]) => ({
  name,
  test: (id) => paths.some((path) => id.replaceAll('\\', '/').includes(path)),
}));
