/** Installs the chart on a real API server, and does a kubelet's work with processes on the loopback interface. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import type { KubeApiServer } from '../../../support/kubernetes.ts';
import { Pod } from '../../../support/pod.ts';
import { freePorts } from '../../../support/ports.ts';
import { renderChart } from './helm.ts';

/** A Kubernetes object, or a part of one. The API server checks its shape. */
export type Manifest = ReturnType<typeof JSON.parse>;

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const ROOT_CA = 'kube-root-ca.crt';

/** Creates an object. Rejects if it has an unknown field, or if admission refuses it. */
export function createObject(kube: KubeApiServer, object: Manifest, query = ''): Promise<Manifest> {
  const { apiVersion = 'v1', kind, metadata } = object;
  const plural = `${kind.toLowerCase().replace(/s$/, 'se').replace(/y$/, 'ie')}s`;
  const scope = metadata.namespace ? `/namespaces/${metadata.namespace}` : '';
  const path = `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${plural}`;
  return kube.call('POST', `${path}?fieldValidation=Strict${query}`, { ...object, apiVersion });
}

/** Rejects if the API server would not create one of the objects. It does not know Prometheus's kinds. */
export async function validateObjects(kube: KubeApiServer, objects: readonly Manifest[]): Promise<void> {
  for (const object of new Map(objects.map((one) => [JSON.stringify(one), one])).values())
    if (!object.apiVersion.startsWith('monitoring.')) await createObject(kube, object, '&dryRun=All');
}

/** Creates a namespace with what the controllers would put there. `level` is a Pod Security Standard. */
export async function createNamespace(kube: KubeApiServer, namespace: string, level: string): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': level };
  await createObject(kube, { kind: 'Namespace', metadata: { name: namespace, labels } });
  await createObject(kube, { kind: 'ServiceAccount', metadata: { name: 'default', namespace } });
  const data = { 'ca.crt': readFileSync(kube.authority.cert, 'utf8') };
  await createObject(kube, { kind: 'ConfigMap', metadata: { name: ROOT_CA, namespace }, data });
}

/** The release `my` in one namespace, with one pod for each workload. */
export class Release {
  readonly objects: Manifest[] = [];
  readonly #kube: KubeApiServer;
  readonly #namespace: string;
  readonly #pods: Pod[] = [];
  /** For each workload, the local address of each container port. */
  readonly #addresses = new Map<string, Map<number, string>>();

  constructor(kube: KubeApiServer, namespace: string) {
    this.#kube = kube;
    this.#namespace = namespace;
  }

  /** Later values override earlier ones. */
  async install(...values: readonly object[]): Promise<void> {
    const kubernetes = { url: this.#kube.issuer, jwksUrl: `${this.#kube.url}/openid/v1/jwks` };
    const files = [{ replicaCount: 1, access: { kubernetes } }, ...values].map((one) => {
      const file = join(temporaryDirectory('values'), 'values.yaml');
      writeFileSync(file, JSON.stringify(one));
      return `--values=${file}`;
    });
    const text = renderChart(files, { namespace: this.#namespace });
    for (const document of parseAllDocuments(text, { version: '1.1' })) {
      const object = await createObject(this.#kube, document.toJS());
      this.objects.push(object);
      const ports: Manifest[] | undefined = object.spec?.template?.spec.containers[0].ports;
      if (!ports) continue;
      const free = await freePorts(ports.length);
      const addresses = ports.map(({ containerPort }, i) => [containerPort, `127.0.0.1:${free[i]}`] as const);
      this.#addresses.set(object.metadata.name, new Map(addresses));
    }
  }

  /** Returns the local address to which a Service's port leads. */
  locate(service: string, port: number | string, protocol = 'TCP'): string {
    const { spec } = this.objects.find(
      ({ kind, metadata }) => kind === 'Service' && metadata.name === service,
    );
    const { targetPort } = spec.ports.find(
      (one: Manifest) => [one.name, one.port].includes(port) && one.protocol === protocol,
    );
    const workload = this.objects.find((one) =>
      Object.entries(spec.selector).every(
        ([name, value]) => one.spec?.template?.metadata.labels?.[name] === value,
      ),
    );
    const { containerPort } = workload.spec.template.spec.containers[0].ports.find((one: Manifest) =>
      [one.name, one.containerPort].includes(targetPort),
    );
    return this.#addresses.get(workload.metadata.name)?.get(containerPort) ?? assert.fail();
  }

  /** Starts a pod of the workload whose name matches. */
  start(pattern: RegExp) {
    const { metadata, spec } = this.objects.find(
      (one) => one.spec?.template && pattern.test(one.metadata.name),
    );
    const claims = (spec.volumeClaimTemplates ?? []).map(({ metadata: { name } }: Manifest) => ({
      name,
      persistentVolumeClaim: { claimName: name },
    }));
    const volumes = [...claims, ...(spec.template.spec.volumes ?? [])];
    return this.startPod(this.#namespace, metadata.name, { ...spec.template.spec, volumes });
  }

  /** Runs the first container of the pod as admission leaves it. `account` is the folder of its service account. */
  async startPod(namespace: string, workload: string, given: Manifest) {
    const name = `${workload}-0`;
    const { spec } = await createObject(this.#kube, {
      kind: 'Pod',
      metadata: { name, namespace },
      spec: given,
    });
    const [container] = spec.initContainers ?? spec.containers;
    const root = temporaryDirectory('pod');
    const mounts: Manifest[] = container.volumeMounts ?? [];
    for (const mount of mounts) {
      const volume = spec.volumes.find((one: Manifest) => one.name === mount.name);
      mkdirSync(join(root, mount.mountPath), { recursive: true });
      for (const source of volume.projected?.sources ?? [volume])
        for (const [path, text] of Object.entries(
          await this.#readFiles(source, namespace, spec.serviceAccountName),
        ))
          writeFileSync(join(root, mount.mountPath, path), text);
    }
    const addresses = this.#addresses.get(workload) ?? new Map<number, string>();
    const { hostname, port } = new URL(this.#kube.url);
    const env: Record<string, string> = { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port };
    const localize = (text: string): string =>
      mounts
        .reduce((result: string, { mountPath }) => result.replace(mountPath, root + mountPath), text)
        .replace(/\$\((\w+)\)/g, (all: string, other: string) => env[other] ?? all)
        .replace(
          /0\.0\.0\.0:(\d+)/,
          (_: string, number: string) => addresses.get(Number(number)) ?? assert.fail(text),
        )
        .replace(
          /(?:[\w-]+\.)?([\w-]+)\.[\w-]+\.svc\.cluster\.local:(\d+)/g,
          (_: string, service: string, number: string) => this.locate(service, Number(number)),
        );
    for (const { name: variable, value, valueFrom } of container.env) {
      const { secretKeyRef: secret, fieldRef } = valueFrom ?? {};
      if (secret) env[variable] = (await this.#readFiles({ secret }, namespace))[secret.key] ?? assert.fail();
      else if (fieldRef) env[variable] = fieldRef.fieldPath === 'metadata.name' ? name : '127.0.0.1';
      else env[variable] = localize(value);
    }
    const account = root + ACCOUNT;
    const args = (container.args ?? []).map(localize);
    // A process cannot have its own /var/run, so a kubeconfig names the same files.
    if (args[1] === 'kubernetes') args.push(`--kubeconfig=${this.#writeKubeconfig(account)}`);
    const pod = new Pod({ ...container, args }, env, addresses);
    this.#pods.push(pod);
    pod.create(spec.restartPolicy);
    return { pod, account };
  }

  /** Resolves with the files of a volume's source, by their names. */
  async #readFiles(source: Manifest, namespace: string, account = ''): Promise<Record<string, string>> {
    const { serviceAccountToken: token, downwardAPI, secret, configMap } = source;
    const audiences = token?.audience && [token.audience];
    if (token) return { [token.path]: await this.#kube.createToken(namespace, account, { audiences }) };
    if (downwardAPI) return { namespace };
    if (!secret && !configMap) return {};
    const { secretName, name = secretName, items } = secret ?? configMap;
    const url = `/api/v1/namespaces/${namespace}/${secret ? 'secrets' : 'configmaps'}/${name}`;
    const { data } = await this.#kube.call<Manifest>('GET', url);
    const wanted: Manifest[] = items ?? Object.keys(data).map((key) => ({ key, path: key }));
    return Object.fromEntries(wanted.map(({ key, path }) => [path, secret ? atob(data[key]) : data[key]]));
  }

  async close(): Promise<void> {
    await Promise.all(this.#pods.map((pod) => pod.delete('SIGKILL')));
  }

  #writeKubeconfig(account: string): string {
    const name = 'pod';
    const config = {
      'current-context': name,
      contexts: [{ name, context: { cluster: name, user: name } }],
      clusters: [{ name, cluster: { server: this.#kube.url, 'certificate-authority': `${account}/ca.crt` } }],
      users: [{ name, user: { tokenFile: `${account}/token` } }],
    };
    writeFileSync(`${account}/kubeconfig`, JSON.stringify(config));
    return `${account}/kubeconfig`;
  }
}
