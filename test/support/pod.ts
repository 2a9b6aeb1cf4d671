/** The containers of a StatefulSet as processes on the loopback interface. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { temporaryDirectory } from './at-exit.ts';
import { CertificateAuthority } from './certificates.ts';
import { Child } from './child.ts';
import { freePorts } from './ports.ts';
import { MUSTERD } from './programs.ts';
import { getSecretsKeyFile } from './secrets-key.ts';
import { until } from './until.ts';

const RESTART_MS = 200;

type Container = {
  /** It begins with `musterd`. Default: the image's entry point. */
  readonly command?: readonly string[];
  readonly args: readonly string[];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string } };
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
} & Readonly<Record<Probe, { readonly httpGet: { readonly path: string; readonly port: string } }>>;
type Probe = 'startupProbe' | 'livenessProbe' | 'readinessProbe';
type Resource = {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly spec: {
    readonly replicas: number;
    readonly serviceName: string;
    readonly template: { readonly spec: { readonly containers: readonly [Container] } };
  };
};

/** Creates `count` unstarted pods of the StatefulSet in `file`. `env` is added to their environment. */
export async function podsOf(
  file: string,
  count: number,
  env: Readonly<Record<string, string>>,
): Promise<readonly Pod[]> {
  const resources = parseAllDocuments(readFileSync(file, 'utf8')).map((one) => one.toJS() as Resource);
  const set = resources.find(({ kind }) => kind === 'StatefulSet');
  assert.ok(set);
  const { name, namespace } = set.metadata;
  const [container] = set.spec.template.spec.containers;
  const ports = await freePorts(count * container.ports.length);
  const folder = temporaryDirectory('pods');
  writeSecrets(join(folder, 'etc'));
  /** Maps each container port to a local address. */
  const addresses = Array.from({ length: count }, (_, i) =>
    container.ports.map(
      ({ containerPort }, j) =>
        [containerPort, `127.0.0.1:${ports[i * container.ports.length + j]}`] as const,
    ),
  );
  const service = `${name}.${namespace}.svc.cluster.local`;
  const clients = addresses.slice(0, set.spec.replicas).map((own) => own[0]?.[1] ?? '');
  return addresses.map((own, i) => {
    const here = (text: string) => {
      let result = text
        .replace(new RegExp(`(https?://)${service}:2379`), (_, scheme) =>
          clients.map((one) => scheme + one).join(),
        )
        .replaceAll('/etc/muster', join(folder, 'etc'))
        .replaceAll('/var/lib/muster', join(folder, `${name}-${i}`));
      for (const [port, address] of own) result = result.replaceAll(`0.0.0.0:${port}`, address);
      for (const [j, other] of addresses.entries()) {
        const host = `${name}-${j}.${set.spec.serviceName}.${namespace}.svc.cluster.local`;
        for (const [port, address] of other) result = result.replaceAll(`${host}:${port}`, address);
      }
      return result;
    };
    const variables: Record<string, string> = {};
    for (const { name: variable, value = '', valueFrom } of container.env) {
      const text = valueFrom?.fieldRef?.fieldPath === 'metadata.name' ? `${name}-${i}` : value;
      variables[variable] = here(text.replace(/\$\((\w+)\)/g, (_, other: string) => variables[other] ?? ''));
    }
    mkdirSync(join(folder, `${name}-${i}`));
    return new Pod(container, { ...variables, ...env }, new Map(own));
  });
}

/** Writes the secrets that the comment at the top of the manifest asks for. */
function writeSecrets(folder: string): void {
  cpSync(getSecretsKeyFile(), join(folder, 'secrets-key/keys'));
  for (const port of ['client', 'peer']) {
    const authority = new CertificateAuthority(`${port} authority`);
    const { cert, key } = authority.issue({ name: port });
    mkdirSync(join(folder, port), { recursive: true });
    for (const [name, from] of Object.entries({
      'ca.crt': authority.cert,
      'tls.crt': cert,
      'tls.key': key,
    })) {
      cpSync(from, join(folder, port, name));
    }
  }
}

/** One pod's container, which is started again whenever it ends, as Kubernetes does it. */
export class Pod {
  readonly env: Readonly<Record<string, string>>;
  /** Whether a Job's container has ended well. */
  hasSucceeded = false;
  readonly #container: Container;
  readonly #addresses: ReadonlyMap<number, string>;
  #child: Child | undefined;
  #isWanted = false;
  #output = '';
  #added: Pod['env'] = {};

  constructor(
    container: Container,
    env: Readonly<Record<string, string>>,
    addresses: ReadonlyMap<number, string>,
  ) {
    this.#container = container;
    this.env = env;
    this.#addresses = addresses;
  }

  /** What the containers of this pod have written since it was created. */
  get output(): string {
    return this.#output + (this.#child?.output ?? '');
  }

  /** `added` are variables that only this pod has, and not its successors. */
  create(restartPolicy: 'Always' | 'OnFailure' = 'Always', added: Pod['env'] = {}): void {
    this.#added = added;
    this.#isWanted = true;
    this.#output = '';
    this.#start(restartPolicy === 'OnFailure');
  }

  /** Resolves when the container has ended. */
  async delete(signal: NodeJS.Signals): Promise<void> {
    this.#isWanted = false;
    await this.#child?.stop(signal);
  }

  /** Rejects if Kubernetes would consider the probe failed. */
  async probe(which: Probe): Promise<void> {
    const { path, port } = this.#container[which].httpGet;
    const number = this.#container.ports.find(({ name }) => name === port)?.containerPort ?? 0;
    const { status } = await fetch(`http://${this.#addresses.get(number)}${path}`);
    assert.equal(status, 200);
  }

  /** Retries `look` until it succeeds, and returns its result. */
  async until<T>(look: () => Promise<T>): Promise<T> {
    return until(look).catch((cause) => {
      throw new Error(`the pod has said:\n${this.output}`, { cause });
    });
  }

  #start(isJob: boolean): void {
    const { command = ['musterd', 'container'], args } = this.#container;
    assert.equal(command[0], 'musterd');
    const child = new Child(process.execPath, [MUSTERD, ...command.slice(1), ...args], {
      env: { ...this.env, ...this.#added },
    });
    this.#child = child;
    void child.exited.then((how) => {
      this.#output += child.output;
      this.hasSucceeded = isJob && how === 'exit code 0';
      if (this.hasSucceeded) return;
      if (this.#isWanted) setTimeout(() => this.#isWanted && this.#start(isJob), RESTART_MS);
    });
  }
}
