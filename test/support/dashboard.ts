import { fileURLToPath } from 'node:url';

/** The console, for `--dashboard-dir`. Every script of package.json builds it first if it has changed. */
export const DASHBOARD: string = fileURLToPath(new URL('../../apps/dashboard/dist', import.meta.url));
