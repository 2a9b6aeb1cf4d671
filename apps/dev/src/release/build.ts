/** Builds a publishable folder from a workspace package, with types and with its workspace imports bundled. */
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { bundle } from '../bundle.ts';
import { formatNotices } from '../licenses.ts';
import { ROOT, read } from '../repository.ts';
import type { Conditions, Published } from './published.ts';
import { vendorPackage } from './vendored-packages.ts';

const REPOSITORY_FILES = ['LICENSE', 'CHANGELOG.md'];
const NOTICES = 'THIRD-PARTY-NOTICES.txt';

type Manifest = {
  readonly version: string;
  readonly license?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional: boolean }>>;
};

const readManifest = (directory: string): Manifest => JSON.parse(read(`${directory}/package.json`));

/** Everything that is released together has the version of the repository's own manifest. */
export const VERSION: string = readManifest('.').version;

/** Resolves with the folder. */
export async function buildPackage(what: Published, into: string): Promise<string> {
  const directory = join(into, what.name.replace(/^@/, '').replace('/', '-'));
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const { dependencies, peers = [], vendored = {}, platform, from } = what;
  const dist = join(directory, 'dist');
  const sources = {
    entries: Object.fromEntries(
      Object.entries(what.entries).map(([name, file]) => [name, join(ROOT, from, file)]),
    ),
    outDir: dist,
    platform,
    isProgram: what.bin !== undefined,
    dependencies: [...dependencies, ...peers, ...Object.keys(vendored)],
  };
  const inputs = await bundle(sources);
  if (isLibrary(what)) {
    inputs.push(...(await bundle({ ...sources, format: 'cjs' })));
    // Both formats share one set of types. Any compiler lets an ES module import CommonJS, but not the reverse.
    for (const entry of Object.keys(what.entries)) {
      writeFileSync(join(dist, `${entry}.d.ts`), `export * from './${entry}.cjs';\n`);
    }
  }
  const compiled: Record<string, string> = {};
  for (const [name, entry] of Object.entries(vendored)) {
    const copy = await vendorPackage(name, entry, join(ROOT, from), dist);
    Object.assign(compiled, copy.binaries);
    inputs.push(...copy.inputs);
  }
  // The console was bundled before, and has brought its notices.
  const ofAssets = globSync('**/licenses.txt', { cwd: dist }).map((file) =>
    readFileSync(join(dist, file), 'utf8'),
  );
  const notices = formatNotices(inputs) + ofAssets.sort().join('') || 'None.\n';
  writeFileSync(join(directory, NOTICES), `# Third-party software bundled in ${what.name}\n\n${notices}`);
  for (const name of REPOSITORY_FILES) cpSync(join(ROOT, name), join(directory, name));
  for (const path of what.files ?? []) cpSync(join(ROOT, from, path), join(directory, basename(path)));
  cpSync(join(ROOT, from, what.readme ?? 'README.md'), join(directory, 'README.md'));
  writeFileSync(
    join(directory, 'package.json'),
    `${JSON.stringify(publishedManifest(what, compiled), null, 2)}\n`,
  );
  return directory;
}

const isLibrary = (what: Published) => '.' in what.exports;

/** TypeScript ignores `exports` with `moduleResolution: node10`, which `module: commonjs` implies before version 6. */
function fieldsWithoutExports({ exports }: Published): object {
  const { '.': main, ...others } = exports as Record<string, Partial<Conditions>>;
  const subpaths = Object.entries(others).flatMap(([path, { types }]) =>
    types ? [[path.slice('./'.length), [types.require]]] : [],
  );
  return {
    main: main?.require,
    types: main?.types?.require,
    ...(subpaths.length > 0 && { typesVersions: { '*': Object.fromEntries(subpaths) } }),
  };
}

function publishedManifest(what: Published, compiled: Readonly<Record<string, string>>): object {
  const source = readManifest(what.from);
  const pickVersions = (names: readonly string[], from: Manifest['dependencies']) =>
    Object.fromEntries(
      names.map((name) => {
        const version = from?.[name];
        if (version === undefined)
          throw new Error(`${what.from}/package.json: expected a dependency ${name}`);
        return [name, version.startsWith('workspace:') ? `^${VERSION}` : version];
      }),
    );
  return {
    name: what.name,
    version: VERSION,
    description: what.description,
    keywords: what.keywords,
    license: readManifest('.').license,
    type: 'module',
    engines: { node: '>=26' },
    sideEffects: what.sideEffects ?? false,
    exports: what.exports,
    ...(isLibrary(what) && fieldsWithoutExports(what)),
    ...(what.bin && { bin: what.bin }),
    files: ['dist', NOTICES, ...REPOSITORY_FILES, ...(what.files ?? []).map((path) => basename(path))],
    dependencies: pickVersions(what.dependencies, source.dependencies),
    ...(what.peers && { peerDependencies: pickVersions(what.peers, source.peerDependencies) }),
    ...(what.peers && source.peerDependenciesMeta && { peerDependenciesMeta: source.peerDependenciesMeta }),
    ...(Object.keys(compiled).length > 0 && { optionalDependencies: compiled }),
  };
}
