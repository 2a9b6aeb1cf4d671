/** Bundles TypeScript and workspace packages into a few JavaScript files. */

import { fileURLToPath } from 'node:url';
import { build } from 'tsdown';
import { bundleAssets } from './bundle-assets.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

type Bundle = {
  /** Maps output names to source files. */
  readonly entries: Readonly<Record<string, string>>;
  readonly outDir: string;
  readonly platform: 'node' | 'neutral';
  /** Whether `.d.ts` files are written, too. */
  readonly types: boolean;
  /** What is not bundled, but found in `node_modules`. */
  readonly dependencies: readonly string[];
};

export async function bundle({ entries, outDir, platform, types, dependencies }: Bundle): Promise<void> {
  // A subpath belongs to its package: a bundled copy of it would not share the package's state.
  const external = new RegExp(`^(?:${['node:', ...dependencies.map((name) => `${name}(?:/|$)`)].join('|')})`);
  await build({
    config: false,
    entry: { ...entries },
    outDir,
    tsconfig: `${ROOT}tsconfig.json`,
    format: 'esm',
    platform,
    target: 'es2022',
    fixedExtension: false,
    dts: types,
    plugins: [bundleAssets()],
    // Keep names readable and stable, since they appear in stack traces and editors.
    hash: false,
    outputOptions: { minifyInternalExports: false },
    banner: { dts: '/// <reference lib="esnext.disposable" />' },
    deps: { neverBundle: [external], alwaysBundle: [new RegExp(`^(?!${external.source})`)] },
    logLevel: 'warn',
    // Lint finds `eval` in our own code.
    checks: { bundlerTimings: false, eval: false },
  });
}
