/** Builds third-party Go programs. That takes minutes, so `npm test` starts it first, in the background. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CACHE = join(ROOT, 'node_modules/.cache/muster-test');
/** The limit for one build with cold caches on a busy machine. */
const BUILD_MS = 1_200_000;

/** Shell commands that leave the program at `$1`, in the order in which tests want them. */
const PROGRAMS = {
  'etcd-3.7.5': 'test/foreign/etcd-newest.sh 3.7.5 "$1"',
  'etcdctl-3.7.5': 'test/foreign/etcd-newest.sh 3.7.5 "$1" etcdctl',
  'etcd-client-3.5.0': 'test/foreign/go-clients/build.sh 3.5.0 "$1"',
  'etcd-naming-3.7.5': 'test/foreign/go-clients/build.sh 3.7.5 "$1" naming.go',
  h2spec:
    'GOBIN="$1.bin" go install github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible && mv "$1.bin/h2spec" "$1" && rmdir "$1.bin"',
  'helm-chart': 'test/foreign/helm-chart/build.sh 3.19.0 "$1"',
} as const;

/**
 * The path of a program, which the first call on a machine builds while the others wait. `undefined`, after a loud line
 * on stderr, where there is no Go or the build fails.
 */
export function goProgram(name: keyof typeof PROGRAMS): string | undefined {
  const program = join(CACHE, name);
  if (existsSync(program)) return program;
  if (spawnSync('go', ['version']).status !== 0) {
    console.error(`SKIPPED: ${name} is built with Go, which is missing`);
    return undefined;
  }
  mkdirSync(CACHE, { recursive: true });
  // Build under a temporary name, so that nobody finds a partial file.
  const build = `test -e "$2" || { ${PROGRAMS[name]} && mv "$1" "$2"; }`;
  const { error, stderr } = spawnSync(
    'flock',
    [`${program}.lock`, 'sh', '-c', build, 'sh', `${program}.new`, program],
    { cwd: ROOT, encoding: 'utf8', timeout: BUILD_MS },
  );
  if (existsSync(program)) return program;
  console.error(`SKIPPED: ${name} could not be built: ${error?.message ?? stderr}`);
  return undefined;
}

if (import.meta.main) for (const name of Object.keys(PROGRAMS)) goProgram(name as keyof typeof PROGRAMS);
