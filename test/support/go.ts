/** The programs that tests take from Go's modules. */
import { execFile, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { missing } from './missing.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CACHE = join(ROOT, 'node_modules/.cache/muster-test');

/** Go builds sooner without C, without data for debuggers, and with fewer garbage collections in the compiler. */
export const QUICK_BUILD = {
  CGO_ENABLED: '0',
  GOFLAGS: '-gcflags=all=-dwarf=false -ldflags=-w',
  GOGC: '400',
};

/** Shell commands that leave the program at `$1`. */
const PROGRAMS = {
  'etcd-3.7.5': 'test/tools/foreign/etcd-newest.sh 3.7.5 "$1"',
  'etcdctl-3.7.5': 'test/tools/foreign/etcd-newest.sh 3.7.5 "$1" etcdctl',
  'etcd-config-3.7.5': 'test/tools/foreign/etcd-config/build.sh 3.7.5 "$1"',
  // etcd 3.7.5 uses this release too, so Go has compiled a part of it already.
  'grpc-xds-1.83.2': 'test/tools/foreign/xds-client/build.sh 1.83.2 "$1"',
  'proxy-caller': 'test/tools/foreign/xds-client/build.sh 1.83.2 "$1" test/tools/foreign/proxy-clients',
  'proxy-server': 'test/tools/foreign/xds-client/build.sh 1.83.2 "$1" test/tools/foreign/proxy-servers',
  'grpc-interop-client-1.83.2':
    'test/tools/foreign/xds-client/build.sh 1.83.2 "$1" google.golang.org/grpc/interop/client',
  'grpc-interop-server-1.83.2':
    'test/tools/foreign/xds-client/build.sh 1.83.2 "$1" google.golang.org/grpc/interop/server',
  'config-readers': 'go build -C test/tools/foreign/config-readers -buildvcs=false -o "$1" .',
  'traced-service': 'go build -C test/tools/foreign/tracers -buildvcs=false -o "$1" .',
} as const;

/** Only the stress tier needs these, and builds them itself. */
const STRESS_PROGRAMS = {
  'etcd-client-3.5.0': 'test/tools/foreign/go-clients/build.sh 3.5.0 "$1"',
  h2spec:
    'GOBIN="$1.bin" go install github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible && mv "$1.bin/h2spec" "$1" && rmdir "$1.bin"',
  'shop-orders': 'go build -C apps/examples/polyglot-shop/orders -buildvcs=false -o "$1" .',
  'metered-shop': 'go build -C test/tools/foreign/metrics -buildvcs=false -o "$1" .',
  'etcd-3.5.37': 'test/tools/foreign/etcd-newest.sh 3.5.37 "$1"',
  'etcd-3.6.8': 'test/tools/foreign/etcd-newest.sh 3.6.8 "$1"',
} as const;

type Name = keyof typeof PROGRAMS | keyof typeof STRESS_PROGRAMS;

/** A change to these files makes a program out of date. The others have a version in their names. */
const SOURCES: Partial<Record<Name, readonly string[]>> = {
  'grpc-xds-1.83.2': ['test/tools/foreign/xds-client/main.go'],
  'etcd-config-3.7.5': ['test/tools/foreign/etcd-config/main.go'],
  'proxy-caller': ['test/tools/foreign/proxy-clients/main.go'],
  'proxy-server': ['test/tools/foreign/proxy-servers/main.go'],
  'shop-orders': ['main.go', 'go.mod', 'go.sum'].map((file) => `apps/examples/polyglot-shop/orders/${file}`),
  'config-readers': ['main.go', 'go.mod'].map((file) => `test/tools/foreign/config-readers/${file}`),
  'metered-shop': ['main.go', 'go.mod'].map((file) => `test/tools/foreign/metrics/${file}`),
  'traced-service': ['main.go', 'go.mod'].map((file) => `test/tools/foreign/tracers/${file}`),
};

function locate(name: Name): string {
  const text = SOURCES[name]?.map((path) => readFileSync(join(ROOT, path), 'utf8')).join();
  return join(CACHE, text ? `${name}-${hash('sha256', text).slice(0, 8)}` : name);
}

/** Returns the path of a program. If it is not built, this warns and returns `undefined`, or throws in CI. */
export function goProgram(name: Name): string | undefined {
  const path = locate(name);
  return existsSync(path) ? path : missing(name);
}

/** Resolves with a program's path. It builds the program unless that is there, which takes minutes. Rejects if Go is missing or the build fails. */
export async function buildGoProgram(name: Name): Promise<string> {
  const path = locate(name);
  if (existsSync(path)) return path;
  if (spawnSync('go', ['version']).status !== 0)
    throw new Error(`${name} is built with Go: install Go, and try again.`);
  console.log(`Building ${name} with Go...`);
  mkdirSync(CACHE, { recursive: true });
  const build = { ...PROGRAMS, ...STRESS_PROGRAMS }[name];
  // An interrupted build must not leave a partial program.
  await promisify(execFile)('sh', ['-c', build, 'sh', `${path}.new`], {
    cwd: ROOT,
    env: { ...process.env, ...QUICK_BUILD },
  });
  renameSync(`${path}.new`, path);
  return path;
}

/** Builds what the system and interop tiers need. */
export async function buildGoPrograms(): Promise<void> {
  for (const name of Object.keys(PROGRAMS)) await buildGoProgram(name as Name);
}
