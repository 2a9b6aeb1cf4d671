import { bundlePrograms } from '../runner/programs.ts';

/** Resolves with the folder of the bundled programs. It bundles them, unless `npm run bench` or `npm test` has done so. */
export async function findPrograms(): Promise<string> {
  return process.env.PROGRAMS_UNDER_TEST ?? (await bundlePrograms());
}
