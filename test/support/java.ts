/** The programs that tests build with Java, on libraries that Maven fetches. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { missing } from './missing.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** Java starts sooner, and leaves more of the machine to others, with one compiler and one thread that collects garbage. */
const QUICK_START = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];
/** This plugin can print a class path, and has far fewer dependencies to fetch than Maven's own. */
const PRINT = [
  'org.codehaus.mojo:exec-maven-plugin:3.6.4:exec',
  '-Dexec.executable=echo',
  '-Dexec.args=%classpath',
];

const run = promisify(execFile);

/** A folder with a `pom.xml` and programs. */
class Project {
  readonly #folder: string;
  readonly #home: string;
  readonly #jarList: string;
  readonly #stamp: string;

  constructor(folder: string, name: string) {
    this.#folder = join(ROOT, folder);
    this.#home = join(ROOT, 'node_modules/.cache/muster-test', name);
    this.#jarList = join(this.#home, 'class-path.txt');
    this.#stamp = join(this.#home, 'built.txt');
  }

  get #programs(): string[] {
    const names = readdirSync(this.#folder).filter((name) => name.endsWith('.java'));
    return names.map((name) => join(this.#folder, name));
  }

  get #wanted(): string {
    const sources = [...this.#programs, join(this.#folder, 'pom.xml')];
    return sources.map((path) => readFileSync(path, 'utf8')).join('\n');
  }

  get #jars(): string[] {
    const paths = readFileSync(this.#jarList, 'utf8').trim().split(delimiter);
    return paths.filter((path) => path.endsWith('.jar'));
  }

  get classPath(): string {
    return [this.#home, ...this.#jars].join(delimiter);
  }

  /** The libraries are in Maven's own cache, which may have been cleared since. */
  get isBuilt(): boolean {
    const isCurrent = existsSync(this.#stamp) && readFileSync(this.#stamp, 'utf8') === this.#wanted;
    return isCurrent && this.#jars.every(existsSync);
  }

  async build(): Promise<void> {
    console.log(`Fetching the libraries of ${basename(this.#folder)} with Maven...`);
    mkdirSync(this.#home, { recursive: true });
    const env = { ...process.env, MAVEN_OPTS: [process.env.MAVEN_OPTS ?? '', ...QUICK_START].join(' ') };
    const args = ['--batch-mode', '--quiet', ...PRINT, `-Dexec.outputFile=${this.#jarList}`];
    await run('mvn', args, { cwd: this.#folder, env }).catch((error) => {
      throw new Error(`${error.message}${error.stdout ?? ''}`);
    });
    await run('javac', ['-proc:none', '-cp', this.classPath, '-d', this.#home, ...this.#programs]);
    writeFileSync(this.#stamp, this.#wanted);
  }
}

const CLIENTS = new Project('test/tools/foreign/java-clients', 'java');
const PAYMENTS = new Project('apps/examples/polyglot-shop/payments', 'java-payments');
const BILLING = new Project('apps/examples/billing/api', 'java-billing');
const TRACERS = new Project('test/tools/foreign/tracers', 'java-tracers');
const METERED_SHOP = new Project('test/tools/foreign/metrics', 'java-metrics');
const SPRING_CLOUD = new Project('test/tools/foreign/spring-cloud', 'java-spring-cloud');
const HTTP2_SERVERS = new Project('test/tools/foreign/http2-servers', 'java-http2-servers');

/** Returns the command that runs a program. If it is not built, this warns and returns `undefined`, or throws in CI. */
export function javaProgram(
  name: 'ConsulWatcher' | 'ProxyCaller' | 'ReadSettings' | 'XdsCaller',
): string[] | undefined {
  return CLIENTS.isBuilt ? ['java', ...QUICK_START, '-cp', CLIENTS.classPath, name] : missing(name);
}

/** Fetches the pinned libraries and compiles the programs, unless that has been done. Rejects if it fails. */
export async function buildJavaPrograms(): Promise<void> {
  if (!CLIENTS.isBuilt) await CLIENTS.build();
}

/** Returns the command of the shop's service `payments`, and builds it if needed. Only the stress tier uses it. */
export async function buildPayments(): Promise<string[]> {
  if (!PAYMENTS.isBuilt) await PAYMENTS.build();
  return ['java', ...QUICK_START, '-cp', PAYMENTS.classPath, 'Payments'];
}

/** Returns the variables with which `java Api` runs the example billing, and builds it if needed. Only the stress tier uses it. */
export async function buildBilling(): Promise<NodeJS.ProcessEnv> {
  if (!BILLING.isBuilt) await BILLING.build();
  return { CLASSPATH: BILLING.classPath, JDK_JAVA_OPTIONS: QUICK_START.join(' ') };
}

/** Returns the commands of two traced services, and builds them if needed. Only the stress tier uses them, so `setup:interop` leaves them out. */
export async function buildJavaTracers(): Promise<{ brave: string[]; openTelemetry: string[] }> {
  if (!TRACERS.isBuilt) await TRACERS.build();

  const java = ['java', ...QUICK_START, '-cp', TRACERS.classPath];
  const agent = TRACERS.classPath.split(delimiter).find((path) => path.includes('opentelemetry-javaagent'));
  return { brave: [...java, 'BraveRelay'], openTelemetry: [...java, `-javaagent:${agent}`, 'PlainRelay'] };
}

/** Returns the command that runs a server of Tomcat or Netty when its class is added, and builds them if needed. Only the stress tier uses them. */
export async function buildJavaHttp2Servers(): Promise<string[]> {
  if (!HTTP2_SERVERS.isBuilt) await HTTP2_SERVERS.build();
  return ['java', ...QUICK_START, '-cp', HTTP2_SERVERS.classPath];
}

/** Returns the command of a Spring Boot service with Actuator, and builds it if needed. Only the stress tier uses it. */
export async function buildSpringShop(): Promise<string[]> {
  if (!METERED_SHOP.isBuilt) await METERED_SHOP.build();
  return ['java', ...QUICK_START, '-cp', METERED_SHOP.classPath, 'SpringShop'];
}

/** Returns the command of a program that calls `orders` through Spring Cloud Consul, and builds it if needed. Only the stress tier uses it. */
export async function buildSpringCloudCaller(): Promise<string[]> {
  if (!SPRING_CLOUD.isBuilt) await SPRING_CLOUD.build();
  return ['java', ...QUICK_START, '-cp', SPRING_CLOUD.classPath, 'SpringCloudCaller'];
}
