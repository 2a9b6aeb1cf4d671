/**
 * Bundles the programs that whole-system tests start, as for a release. Started from source, a member would load
 * hundreds of files and take twice as long.
 */
import { chmodSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundle } from '../../../apps/dev/src/bundle.ts';
import { ROOT } from '../../../apps/dev/src/repository.ts';

const ENTRIES = {
  'muster-server': 'apps/server/src/main.ts',
  'muster-gateway': 'apps/gateway/src/main.ts',
  musterd: 'apps/musterd/src/main.ts',
  musterctl: 'apps/cli/src/bootstrap.mjs',
};

/** Resolves with the folder of the programs. */
export async function bundlePrograms(): Promise<string> {
  // Their unbundled dependencies can be resolved from here.
  const outDir = join(ROOT, 'apps/musterd/dist/programs');
  rmSync(outDir, { recursive: true, force: true });
  await bundle({
    entries: Object.fromEntries(Object.entries(ENTRIES).map(([name, file]) => [name, join(ROOT, file)])),
    outDir,
    platform: 'node',
    isProgram: true,
    // Native modules cannot be bundled.
    dependencies: ['@node-rs/bcrypt', 'lmdb'],
  });
  for (const name of Object.keys(ENTRIES)) {
    const path = join(outDir, name);
    writeFileSync(path, `#!/bin/sh\nMUSTERCTL_NAME=\${0##*/} exec '${process.execPath}' '${path}.js' "$@"\n`);
    chmodSync(path, 0o755);
  }
  return outDir;
}
