/** Runs apps/examples/live-settings, with Debian's nginx and with gunicorn, under `musterd up` or under several `musterd run`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { delimiter, dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { orElse } from '@muster/base';
import { asRoot } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../support/access.ts';
import { Project } from '../../support/application.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type Commands, createCommands, writeFiles } from '../../support/config-commands.ts';
import { debianProgram } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { findDjangoPrograms } from '../../support/python.ts';
import { until } from '../../support/until.ts';
import { enableAuth } from '../../support/users.ts';

const EXAMPLE = new URL('../../../apps/examples/live-settings/', import.meta.url);
const FILES = ['muster.yaml', 'app.py', 'config/edge.conf', 'config/shared.yaml', 'config/api.yaml'];
/** This keeps the cache of compiled code out of the hosts' folders. */
const NODE_COMPILE_CACHE = process.env.NODE_COMPILE_CACHE || temporaryDirectory('code');

/** No request waits longer than this. */
export const TIMEOUT_MS = 60_000;
export const GUNICORN = findDjangoPrograms();
/** Each value of the secret begins with this. */
export const SECRET = 'hunter-';

const ACCESS = {
  services: { edge: { calls: ['api'], config: ['edge'] }, api: { config: ['shared', 'api', 'db'] } },
  users: { ci: { role: 'operator' }, vera: { role: 'viewer' } },
};

/** An nginx listens on `port`, and reaches the API through Muster's proxy on `upstreamPort`. */
export type Edge = { readonly port: number; readonly upstreamPort: number };

/** Each nginx under `run` shares the machine with another, so it includes these directives from its working directory. */
const HOST_DIRECTIVES = {
  'listen.conf': 'listen 127.0.0.1:8080;',
  'upstream.conf': 'proxy_pass http://127.0.0.1:8081/;',
};

const RUN_EDGE = [
  ...['edge', '--port', '8080', '--upstream', 'api=8081', '--config', 'edge=nginx.conf'],
  ...[
    '--config-check',
    'nginx -p . -t -c "$MUSTER_CONFIG_FILE"',
    '--config-reload',
    'SIGHUP',
    '--trial',
    'health',
  ],
  ...['--', 'nginx', '-p', '.', '-c', '$MUSTER_CONFIG_DIR/nginx.conf'],
];
/** The secret comes as variables and as a file, and a careless check prints it. */
const RUN_API = [
  ...['api', '--config', 'shared,api', '--config', 'db', '--config', 'db=db.json'],
  ...[
    '--config-check',
    'cat "$MUSTER_CONFIG_FILE"; echo "$PASSWORD" >&2; ! grep -q wrong "$MUSTER_CONFIG_FILE"',
  ],
  ...['--', 'gunicorn', 'app:app', '--bind', '127.0.0.1:$PORT'],
];

export class LiveSettings {
  /** All that `musterd` and its programs have printed. */
  log = '';
  /** The temporary folders and the caches of all hosts are below this folder. */
  readonly hosts = temporaryDirectory('hosts');
  readonly ctl: Commands;
  readonly apiCount: number;
  readonly edges: readonly Edge[];
  readonly cluster: MusterCluster;
  readonly project: Project;
  readonly #runner: 'up' | 'run';
  #children: Child[] = [];

  private constructor(runner: 'up' | 'run', cluster: MusterCluster, project: Project, edges: Edge[]) {
    this.#runner = runner;
    this.edges = edges;
    this.cluster = cluster;
    this.project = project;
    this.apiCount = runner === 'up' ? 3 : 2;
    this.ctl = createCommands(cluster.endpoints, ...(runner === 'run' ? ['--user=ci:pw'] : []));
  }

  /** Under `run`, the registry is a cluster with logins. The example's folder has been applied, and no program runs yet. */
  static async create(runner: 'up' | 'run'): Promise<LiveSettings> {
    const cluster = await startMuster(runner === 'up' ? 1 : 3, { flags: ['--bcrypt-cost=4'] });
    const PATH = [GUNICORN, dirname(debianProgram('nginx') ?? ''), process.env.PATH].join(delimiter);
    const project = await Project.create({ PATH, MUSTER_ENDPOINTS: `${cluster.endpoints}` });
    const edges = await Promise.all(Array.from({ length: runner === 'up' ? 1 : 2 }, reserveEdge));
    const example = new LiveSettings(runner, cluster, project, edges);

    writeFiles(Object.fromEntries(FILES.map((file) => [file, example.read(file)])), project.cwd);
    for (const folder of [project.cwd, example.hosts]) chmodSync(folder, 0o755);
    if (runner === 'run') await example.#addLogins();
    await example.ctl.config('apply', join(project.cwd, 'config'));
    return example;
  }

  /** Returns a file of the example, with free ports in place of its fixed ones. */
  read(file: string): string {
    const text = readFileSync(new URL(file, EXAMPLE), 'utf8');
    return this.#runner === 'up' ? localize(text, this.edges[0] as Edge) : includeHostDirectives(text);
  }

  /** Resolves when each nginx and each gunicorn answer at their own ports. */
  async start(): Promise<void> {
    if (this.#runner === 'up') this.#spawn('host', {}, ['up', '--local-proxy=0']);
    else {
      for (const edge of this.edges) this.#runEdge(edge);
      for (const host of ['a', 'b']) this.#spawn(host, logIn('api'), ['run', ...RUN_API]);
    }

    await until(async () => {
      await this.listGreetings();
      assert.equal((await this.listPageSizes()).length, this.apiCount, this.log);
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.splice(0).map((child) => child.stop()));
  }

  async close(): Promise<void> {
    await this.stop();
    await this.cluster.close();
    this.project[Symbol.dispose]();
  }

  /** Rejects unless the API answers through each nginx. */
  async callApi(): Promise<void> {
    const answers = await Promise.all(this.edges.map(({ port }) => request(port, '/api/items')));
    for (const { status, body } of answers) if (status !== 200) throw new Error(`status ${status}: ${body}`);
  }

  listGreetings(): Promise<unknown[]> {
    return Promise.all(this.edges.map(readGreeting));
  }

  /** Asks each gunicorn that still runs. */
  async listPageSizes(): Promise<number[]> {
    const started = [...this.log.matchAll(/Listening at: http:\S+:(\d+) \((\d+)\)/g)];
    const running = started.filter(([, , pid]) => isAlive(Number(pid)));
    const answers = await Promise.all(running.map(([, port]) => request(Number(port), '/')));
    return answers.map(({ body }) => JSON.parse(body).pageSize);
  }

  /** Returns the paths of all files on the hosts. */
  listFiles(): string[] {
    return listFilesBelow(this.hosts);
  }

  #runEdge(edge: Edge): void {
    const host = `edge-${edge.port}`;
    const cwd = join(this.project.cwd, host);
    for (const [file, directive] of Object.entries(HOST_DIRECTIVES))
      writeFiles({ [file]: localize(directive, edge) }, cwd);

    const args = RUN_EDGE.map((word) => localize(word, edge));
    this.#spawn(host, logIn('edge'), ['run', ...args], cwd);
  }

  #spawn(host: string, login: NodeJS.ProcessEnv, args: readonly string[], cwd = this.project.cwd): void {
    const home = join(this.hosts, host);
    mkdirSync(home, { recursive: true });
    const folders = { TMPDIR: home, CACHE_DIRECTORY: home, NODE_COMPILE_CACHE };
    const env = { ...this.project.env, ...login, ...folders };

    const child = new Child(process.execPath, [MUSTERD, ...args], { cwd, env });
    for (const stream of [child.process.stdout, child.process.stderr])
      stream?.on('data', (text) => (this.log += text));
    this.#children.push(child);
  }

  async #addLogins(): Promise<void> {
    const url = this.cluster.endpoints[0] as string;
    await enableAuth(url, 'pw');
    for (const name of [...Object.keys(ACCESS.services), ...Object.keys(ACCESS.users)])
      await asRoot(url, 'auth/user/add', { name, password: 'pw' });
    await applyAccess(url, ACCESS, '--user=root:pw');
    await this.ctl.succeed(['set', 'db', '--format=env', '--secret'], { input: `PASSWORD=${SECRET}1` });
  }
}

export async function readGreeting({ port }: Edge): Promise<unknown> {
  const { status, headers } = await request(port, '/');
  assert.equal(status, 204);
  return headers['x-greeting'];
}

export function listFilesBelow(folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
}

async function reserveEdge(): Promise<Edge> {
  const [port, upstreamPort] = (await freePorts(2)) as [number, number];
  return { port, upstreamPort };
}

function localize(text: string, { port, upstreamPort }: Edge): string {
  return text.replace(/\b808[01]\b/g, (fixed) => String(fixed === '8080' ? port : upstreamPort));
}

/** nginx would look for a relative path beside its configuration, and not in its working directory. */
function includeHostDirectives(text: string): string {
  let shared = text;
  for (const [file, directive] of Object.entries(HOST_DIRECTIVES))
    shared = shared.replace(directive, `include /proc/self/cwd/${file};`);
  return shared;
}

function logIn(name: string): NodeJS.ProcessEnv {
  return { MUSTER_USER: name, MUSTER_PASSWORD: 'pw' };
}

function isAlive(pid: number): boolean {
  return orElse(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('gunicorn'), false);
}

/** Each request has its own connection, and is not repeated. */
async function request(port: number, path: string) {
  const sent = get({ host: '127.0.0.1', port, path, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) });
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}
