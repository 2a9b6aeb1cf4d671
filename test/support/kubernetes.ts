/** Kubernetes' own API server, with a Muster member in the place of its etcd. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Agent, fetch } from 'undici';
import { temporaryDirectory } from './at-exit.ts';
import { CertificateAuthority } from './certificates.ts';
import { Child } from './child.ts';
import { type MusterCluster, startMuster } from './muster.ts';
import { freePorts } from './ports.ts';

export const ADMIN_TOKEN = 'token-of-the-administrator';

type TokenSpec = {
  /** Default: the API server's own. */
  readonly audiences?: readonly string[];
  /** At least 600. Default: 3600. */
  readonly expirationSeconds?: number;
  /** The name of a pod to which the token is bound. */
  readonly pod?: string;
};

/** It has RBAC. Without `startControllers`, a test creates even the service account `default` itself. */
export class KubeApiServer {
  readonly url: string;
  /** The `iss` of its tokens. As in real clusters, that is not the address which it advertises. */
  readonly issuer: string;
  /** Its `cert` is what clients must trust. */
  readonly authority = new CertificateAuthority('kubernetes');
  readonly #program: string;
  #store: MusterCluster;
  readonly #folder = temporaryDirectory('kubernetes');
  readonly #agent = new Agent({ allowH2: false, connect: { ca: readFileSync(this.authority.cert) } });
  /** The files of the published keys. The first one signs. */
  #keys: readonly string[] = [];
  #keyCount = 0;
  #child: Child | undefined;
  #controllers: Child | undefined;

  /** `program` is `condaProgram('kube-apiserver')`. */
  static async create(program: string): Promise<KubeApiServer> {
    const [store, [port = 0]] = await Promise.all([startMuster(1), freePorts(1)]);
    const server = new KubeApiServer(program, store, port);
    server.rotateKey();
    await server.start().catch((error) => server.close().then(() => Promise.reject(error)));
    return server;
  }

  private constructor(program: string, store: MusterCluster, port: number) {
    this.#program = program;
    this.#store = store;
    this.url = `https://127.0.0.1:${port}`;
    this.issuer = `https://localhost:${port}`;
    writeFileSync(join(this.#folder, 'tokens.csv'), `${ADMIN_TOKEN},admin,admin,system:masters\n`);
  }

  /** Makes a new key sign from the next start on. The one that has signed so far stays published, and older ones do not. */
  rotateKey(): void {
    const file = join(this.#folder, `account-${++this.#keyCount}.key`);
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(file, privateKey.export({ type: 'pkcs1', format: 'pem' }));
    this.#keys = [file, ...this.#keys.slice(0, 1)];
  }

  async start(): Promise<void> {
    const { cert, key } = this.authority.issue({ name: 'kube-apiserver' });
    this.#child = new Child(this.#program, [
      `--etcd-servers=${this.#store.endpoints}`,
      `--secure-port=${new URL(this.url).port}`,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      '--endpoint-reconciler-type=none',
      `--tls-cert-file=${cert}`,
      `--tls-private-key-file=${key}`,
      `--token-auth-file=${join(this.#folder, 'tokens.csv')}`,
      `--client-ca-file=${this.authority.cert}`,
      '--authorization-mode=RBAC',
      '--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112',
      `--service-account-issuer=${this.issuer}`,
      `--service-account-signing-key-file=${this.#keys[0]}`,
      ...this.#keys.map((file) => `--service-account-key-file=${file}`),
    ]);
    await this.#child.ready(() => this.call('GET', '/readyz'), 120_000);
  }

  /** Starts the controllers that write EndpointSlices, or starts them anew. `program` is `condaProgram('kube-controller-manager')`. */
  async startControllers(program: string): Promise<void> {
    await this.#controllers?.stop('SIGKILL');
    this.#controllers = new Child(program, [
      `--kubeconfig=${this.writeKubeconfig()}`,
      '--secure-port=0',
      '--leader-elect=false',
      '--controllers=endpointslice,endpointslicemirroring,serviceaccount',
    ]);
    await this.#controllers.ready(
      () => this.call('GET', '/api/v1/namespaces/default/serviceaccounts/default'),
      120_000,
    );
  }

  /** Returns the path of a new kubeconfig, by default the administrator's. */
  writeKubeconfig(user: object = { token: ADMIN_TOKEN }, cluster: object = {}): string {
    const file = join(this.#folder, `${randomUUID()}.json`);
    const config = {
      'current-context': 'test',
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      clusters: [
        {
          name: 'test',
          cluster: { server: this.url, 'certificate-authority': this.authority.cert, ...cluster },
        },
      ],
      users: [{ name: 'test', user }],
    };
    writeFileSync(file, JSON.stringify(config));
    return file;
  }

  /** Sends SIGTERM, and does not wait. */
  beginShutdown(): void {
    this.#child?.process.kill();
  }

  /** Stops it and its controllers. The next start has an empty store. */
  async wipe(): Promise<void> {
    await Promise.all([this.stop(), this.#controllers?.stop('SIGKILL'), this.#store.close()]);
    this.#store = await startMuster(1);
  }

  /** Kills it, because after SIGTERM it would wait a minute for its watches. The data stays. */
  async stop(): Promise<void> {
    await this.#child?.stop('SIGKILL');
    this.#child = undefined;
  }

  async close(): Promise<void> {
    await Promise.all([
      this.stop(),
      this.#controllers?.stop('SIGKILL'),
      this.#store.close(),
      this.#agent.destroy(),
    ]);
  }

  /** Sends a request without any credentials but those in `headers`. */
  fetch(path: string, init: { method?: string; headers?: Record<string, string>; body?: string } = {}) {
    return fetch(new URL(path, this.url), { ...init, dispatcher: this.#agent });
  }

  /** Sends a request as the administrator. Resolves with the parsed answer, and rejects on a refusal. */
  async call<T = unknown>(method: string, path: string, body?: object): Promise<T> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${ADMIN_TOKEN}`, 'content-type': type };
    const response = await this.fetch(path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return text.startsWith('{') ? JSON.parse(text) : (text as T);
  }

  /** Asks for a service account's token, as a kubelet does for a projected volume. */
  async createToken(namespace: string, account: string, { pod, ...spec }: TokenSpec = {}): Promise<string> {
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${account}/token`;
    const bound = pod && { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: pod } };
    return (await this.call<{ status: { token: string } }>('POST', path, { spec: { ...spec, ...bound } }))
      .status.token;
  }
}
