/** Bundles TypeScript and workspace packages into a few JavaScript files. */
import { spawnSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { build } from 'tsdown';
import { bundleAssets } from './bundle-assets.ts';
import { getBuiltinsDirectly } from './bundle-builtins.ts';
import { PROGRAM_CHUNKS } from './bundle-chunks.ts';
import { ROOT } from './repository.ts';

type Bundle = {
  /** Maps output names to source files. */
  readonly entries: Readonly<Record<string, string>>;
  readonly outDir: string;
  readonly platform: 'node' | 'neutral';
  /** The default is `esm`. A CommonJS bundle includes types, and uses the assets of an ES bundle in the same folder. */
  readonly format?: 'esm' | 'cjs';
  /** What is not bundled, but found in `node_modules`. */
  readonly dependencies: readonly string[];
  /** The entries are programs, which export nothing and should start quickly. */
  readonly isProgram?: boolean;
};

/** Leaves out the module with which sketches-js encodes a sketch. Muster does not, and it needs protobufjs, which is not even declared. */
const omitProtobufjs = {
  name: 'omit-protobufjs',
  load: {
    filter: { id: /sketches-js[\\/].*proto[\\/]compiled\.js$/ },
    handler: () => 'module.exports = {};',
  },
};

/** Runs undici's client of HTTP/2 when a connection needs it. It loads Node's HTTP/2, TLS and cryptography, which a plain request does not. */
const deferUndiciHttp2 = {
  name: 'defer-undici-http2',
  transform: {
    filter: { id: /undici[\\/]lib[\\/]dispatcher[\\/]client\.js$/ },
    handler: (code: string) => code.replace(/require\('\.\/client-h2\.js'\)/, '(...values) => $&(...values)'),
  },
};

/** A package has no repository to ask for its commit, so the bundle gets the values that the module has now. */
const inlineVersion = {
  name: 'inline-version',
  load: {
    filter: { id: /packages[\\/]daemon[\\/]src[\\/]version\.ts$/ },
    async handler(path: string) {
      const { MUSTER_VERSION, MUSTER_COMMIT } = await import(pathToFileURL(path).href);
      const status = ['--git-dir=.git', '--no-optional-locks', 'status', '--porcelain'];
      const changes = spawnSync('git', status, { cwd: ROOT }).stdout;
      const commit = changes?.length ? `${MUSTER_COMMIT}-dirty` : MUSTER_COMMIT;
      return `export const MUSTER_VERSION = '${MUSTER_VERSION}', MUSTER_COMMIT = '${commit}';`;
    },
  },
};

/** V8 keeps the source of every module, with two bytes for each character if a single character is beyond Latin-1. */
const escapeWideCharacters = {
  name: 'escape-wide-characters',
  generateBundle(_options: unknown, files: Record<string, { readonly type: string; code?: string }>) {
    const formatEscape = (wide: string) => `\\u${wide.charCodeAt(0).toString(16).padStart(4, '0')}`;
    for (const file of Object.values(files)) {
      if (file.code) file.code = file.code.replace(/[\u0100-\uffff]/g, formatEscape);
    }
  },
};

/** Resolves with the paths of the bundler's inputs. */
export async function bundle(what: Bundle): Promise<string[]> {
  const { entries, outDir, platform, format, dependencies, isProgram } = what;
  const isCommonJs = format === 'cjs';
  // A subpath belongs to its package: a bundled copy of it would not share the package's state.
  const external = new RegExp(`^(?:${['node:', ...dependencies.map((name) => `${name}(?:/|$)`)].join('|')})`);
  const { bundles } = await build({
    config: false,
    // A bundle names its sources by their paths from here, and must be the same wherever it is built from.
    cwd: ROOT,
    entry: { ...entries },
    outDir,
    tsconfig: `${ROOT}tsconfig.json`,
    format: format ?? 'esm',
    clean: !isCommonJs,
    platform,
    // The SDK also runs in browsers, not all of which know `using`.
    target: platform === 'node' ? 'node26' : 'es2025',
    outExtensions: () => (isCommonJs ? { js: '.cjs', dts: '.d.cts' } : { js: '.js' }),
    dts: isCommonJs,
    // This package's main file hides its `require` calls from bundlers.
    alias: { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' },
    plugins: [
      bundleAssets({ emit: !isCommonJs }),
      omitProtobufjs,
      deferUndiciHttp2,
      inlineVersion,
      !isCommonJs && getBuiltinsDirectly,
      !isCommonJs && escapeWideCharacters,
    ],
    // Keep names readable and stable, since they appear in stack traces and editors.
    hash: false,
    inputOptions: isProgram ? { preserveEntrySignatures: false } : {},
    outputOptions: (options, _, { cjsDts }) => ({
      ...options,
      minifyInternalExports: false,
      ...(isProgram && { codeSplitting: { groups: PROGRAM_CHUNKS } }),
      // Jest's default mode has no `import()`.
      dynamicImportInCjs: false,
      // The ES bundle and the types have the same comments. In a program, the comments would only take memory.
      ...((isCommonJs || platform === 'node') && !cjsDts && { comments: { jsdoc: false } }),
    }),
    banner: { dts: '/// <reference lib="esnext.disposable" />' },
    deps: { neverBundle: [external], alwaysBundle: [new RegExp(`^(?!${external.source})`)] },
    logLevel: 'warn',
    // Lint finds `eval` in our own code. An entry keeps its 'use client', which the tests of the packed SDK check.
    checks: { bundlerTimings: false, eval: false, moduleLevelDirective: false },
  });
  return bundles.flatMap(({ chunks }) =>
    chunks.flatMap((chunk) => (chunk.type === 'chunk' ? chunk.moduleIds : [])),
  );
}
