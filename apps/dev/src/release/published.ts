/** The published packages. Their names are kept in one place, because the npm scope may have to change. */
export const NAMES = {
  sdk: '@muster/sdk',
  grpc: '@muster/grpc-resolver',
  musterd: 'musterd',
  test: '@muster/test',
} as const;

export type Published = {
  readonly name: string;
  readonly description: string;
  readonly keywords: readonly string[];
  /** The workspace package that provides the sources. */
  readonly from: string;
  /** A path relative to `from`. The default is `README.md`. */
  readonly readme?: string;
  /** Maps output names to source files relative to `from`. */
  readonly entries: Readonly<Record<string, string>>;
  /** As in `package.json`. Each entry is built as `./dist/<entry>.js`, and that of a library also as `.cjs`. */
  readonly exports: Readonly<Record<string, unknown>>;
  /** Files that bundlers must keep even if nothing is imported from them. */
  readonly sideEffects?: readonly string[];
  /** Further files for the root of the package, relative to `from`. */
  readonly files?: readonly string[];
  readonly bin?: Readonly<Record<string, string>>;
  /** Runtime dependencies, at the workspace's versions. Everything else is bundled. */
  readonly dependencies: readonly string[];
  /** Peer dependencies, at the ranges that the workspace package gives, and optional if it says so. */
  readonly peers?: readonly string[];
  /** Maps vendored packages to their entry files: see `vendorPackage`. */
  readonly vendored?: Readonly<Record<string, string>>;
  readonly platform: 'node' | 'neutral';
};

const exportTypes = (entry: string) => ({
  require: `./dist/${entry}.d.cts`,
  default: `./dist/${entry}.d.ts`,
});

/**
 * Whatever can `require` an ES module gets that, so that a program has one copy of each class: Node by `module-sync`,
 * bundlers by `module`, and Bun. CommonJS is for the rest, such as Jest.
 */
const exportCode = (entry: string) => ({
  'module-sync': `./dist/${entry}.js`,
  module: `./dist/${entry}.js`,
  bun: `./dist/${entry}.js`,
  require: `./dist/${entry}.cjs`,
  default: `./dist/${entry}.js`,
});

const built = (entry: string) => ({ types: exportTypes(entry), ...exportCode(entry) });
export type Conditions = ReturnType<typeof built>;

export const PUBLISHED: readonly Published[] = [
  {
    name: NAMES.sdk,
    description:
      'Register services, find them, and watch them live: the client of the Muster service registry',
    keywords: ['service-discovery', 'service-registry', 'registry', 'etcd', 'watch', 'websocket'],
    from: 'packages/sdk',
    entries: {
      node: 'src/node/index.ts',
      'old-node': 'src/node/check-node-version.ts',
      browser: 'src/browser/index.ts',
      admin: 'src/admin/index.ts',
      modular: 'src/modular/index.ts',
      react: 'src/react/index.ts',
    },
    exports: {
      // Browsers use the same types as Node.
      '.': { types: exportTypes('node'), browser: exportCode('browser'), ...exportCode('node') },
      './admin': built('admin'),
      './browser': built('browser'),
      './modular': built('modular'),
      './react': built('react'),
      './package.json': './package.json',
    },
    sideEffects: ['./dist/old-node.js', './dist/old-node.cjs'],
    dependencies: ['undici'],
    peers: ['@opentelemetry/api', 'react'],
    platform: 'neutral',
  },
  {
    name: NAMES.grpc,
    description:
      'gRPC clients of Node call services by the names that they have in the Muster service registry',
    keywords: ['grpc', 'service-discovery', 'service-registry', 'load-balancing', 'resolver', 'etcd'],
    from: 'packages/grpc-resolver',
    entries: { index: 'src/index.ts' },
    exports: { '.': built('index'), './package.json': './package.json' },
    dependencies: [NAMES.sdk],
    peers: ['@grpc/grpc-js'],
    platform: 'node',
  },
  {
    name: NAMES.musterd,
    description: 'A service registry in one command, with a console; it speaks HTTP and etcd v3',
    keywords: ['service-discovery', 'service-registry', 'registry', 'etcd', 'cli', 'server'],
    from: 'apps/musterd',
    entries: { musterd: 'src/main.ts' },
    exports: { './muster.schema.json': './muster.schema.json', './package.json': './package.json' },
    files: ['src/gen/muster.schema.json'],
    bin: { musterd: './dist/musterd.js' },
    // A native module cannot be bundled.
    dependencies: ['@node-rs/bcrypt'],
    vendored: { lmdb: 'node-index.js' },
    platform: 'node',
  },
  {
    name: NAMES.test,
    description: 'A real Muster service registry for your tests: in their own process, within milliseconds',
    keywords: ['testing', 'service-discovery', 'service-registry', 'etcd', 'vitest', 'jest', 'in-memory'],
    from: 'apps/musterd',
    readme: 'src/test-kit/README.md',
    entries: { index: 'src/test-kit/index.ts' },
    exports: { '.': built('index'), './package.json': './package.json' },
    // Share the SDK with the program under test, so that `instanceof` works on its errors.
    dependencies: ['@muster/sdk', '@node-rs/bcrypt'],
    platform: 'node',
  },
];
