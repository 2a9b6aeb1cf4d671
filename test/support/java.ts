/** The programs that tests build with Java, on libraries that Maven fetches. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { missing } from './missing.ts';

const SOURCES = fileURLToPath(new URL('../tools/foreign/java-clients', import.meta.url));
const HOME = fileURLToPath(new URL('../../node_modules/.cache/muster-test/java', import.meta.url));
const CLASS_PATH = join(HOME, 'class-path.txt');
const STAMP = join(HOME, 'built.txt');
/** Java starts sooner, and leaves more of the machine to others, with one compiler and one thread that collects garbage. */
const QUICK_START = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];
/** This plugin can print a class path, and has far fewer dependencies to fetch than Maven's own. */
const PRINT = [
  'org.codehaus.mojo:exec-maven-plugin:3.6.4:exec',
  '-Dexec.executable=echo',
  '-Dexec.args=%classpath',
  `-Dexec.outputFile=${CLASS_PATH}`,
];

const run = promisify(execFile);
const listSources = (): string[] => readdirSync(SOURCES).map((name) => join(SOURCES, name));
const wanted = (): string =>
  listSources()
    .map((path) => readFileSync(path, 'utf8'))
    .join('\n');
const listJars = (): string[] =>
  readFileSync(CLASS_PATH, 'utf8')
    .trim()
    .split(delimiter)
    .filter((path) => path.endsWith('.jar'));
const readClassPath = (): string => [HOME, ...listJars()].join(delimiter);
/** The libraries are in Maven's own cache, which may have been cleared since. */
const isBuilt = (): boolean =>
  existsSync(STAMP) && readFileSync(STAMP, 'utf8') === wanted() && listJars().every(existsSync);

/** Returns the command that runs a program. If it is not built, this warns and returns `undefined`, or throws in CI. */
export function javaProgram(name: 'ConsulWatcher' | 'XdsCaller'): string[] | undefined {
  return isBuilt() ? ['java', ...QUICK_START, '-cp', readClassPath(), name] : missing(name);
}

/** Fetches the pinned libraries and compiles the programs, unless that has been done. Rejects if it fails. */
export async function buildJavaPrograms(): Promise<void> {
  if (isBuilt()) return;
  console.log('Fetching grpc-java and consul-client with Maven...');
  mkdirSync(HOME, { recursive: true });
  const env = { ...process.env, MAVEN_OPTS: [process.env.MAVEN_OPTS ?? '', ...QUICK_START].join(' ') };
  await run('mvn', ['--batch-mode', '--quiet', ...PRINT], { cwd: SOURCES, env }).catch((error) => {
    throw new Error(`${error.message}${error.stdout ?? ''}`);
  });
  const programs = listSources().filter((path) => path.endsWith('.java'));
  await run('javac', ['-proc:none', '-cp', readClassPath(), '-d', HOME, ...programs]);
  writeFileSync(STAMP, wanted());
}
