/** The programs of Muster that tests start: as `npm test` has built them, else from their sources. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const BUILT = process.env.PROGRAMS_UNDER_TEST;
const APPS = fileURLToPath(new URL('../../apps/', import.meta.url));

const program = (built: string, source: string) => (BUILT ? join(BUILT, built) : join(APPS, source));

/** Scripts to run with Node. */
export const SERVER = program('muster-server.js', 'server/src/main.ts');
/** Always the sources, for tests that patch them at load time. */
export const SERVER_SOURCES: string = join(APPS, 'server/src/main.ts');
export const MUSTERD = program('musterd.js', 'musterd/src/main.ts');
export const GATEWAY = program('muster-gateway.js', 'gateway/src/main.ts');
/** An executable to run from a shell. */
export const MUSTERCTL = program('musterctl', 'cli/bin/musterctl');
