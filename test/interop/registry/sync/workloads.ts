/** Does to a real API server what users and a kubelet would. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { condaProgram } from '../../../support/conda.ts';
import { KubeApiServer } from '../../../support/kubernetes.ts';
import { renderChart } from '../../cluster/chart/helm.ts';

const APISERVER = condaProgram('kube-apiserver') ?? '';
export const CONTROLLERS = condaProgram('kube-controller-manager') ?? '';
export const skipWithoutKubernetes = !APISERVER && 'Kubernetes is missing';
export const CORE = '/api/v1/namespaces/default';

type PodOptions = { labels?: object; spec?: object; ports?: object[]; isReady?: boolean };

const describeReadiness = (isReady: boolean) => ({
  conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }],
});

export type Workloads = Awaited<ReturnType<typeof startWorkloads>>;

export async function startWorkloads() {
  const server = await KubeApiServer.create(APISERVER);
  await server.call('POST', '/api/v1/nodes', {
    metadata: { name: 'node', labels: { 'topology.kubernetes.io/zone': 'eu-1' } },
  });
  await server.startControllers(CONTROLLERS);
  const patch = (path: string, body: object) => server.call('PATCH', `${CORE}/${path}`, body);
  return {
    server,
    patch,
    addService: (name: string, spec: object = {}, annotations: object = { 'muster/sync': 'true' }) =>
      server.call('POST', `${CORE}/services`, {
        metadata: { name, annotations },
        spec: { selector: { app: name }, ports: [{ port: 80, targetPort: 8080 }], ...spec },
      }),
    /** The pod `orders-1` belongs to the Service `orders`. */
    async addPod(
      name: string,
      addresses: string[],
      { labels, spec, ports, isReady = true }: PodOptions = {},
    ) {
      await server.call('POST', `${CORE}/pods`, {
        metadata: { name, labels: { app: name.split('-')[0], ...labels } },
        spec: { nodeName: 'node', containers: [{ name: 'main', image: 'none', ports }], ...spec },
      });
      const status = {
        phase: 'Running',
        podIP: addresses[0],
        podIPs: addresses.map((ip) => ({ ip })),
        ...describeReadiness(isReady),
      };
      await patch(`pods/${name}/status`, { status });
    },
    setReady: (pod: string, isReady: boolean) =>
      patch(`pods/${pod}/status`, { status: describeReadiness(isReady) }),
    terminate: (pod: string) => server.call('DELETE', `${CORE}/pods/${pod}`),
    remove: (pod: string) => server.call('DELETE', `${CORE}/pods/${pod}?gracePeriodSeconds=0`),
    /** Creates the chart's service account and roles for the importer. Resolves with that account and the importer's arguments. */
    async installRole(release: string, values: object = {}): Promise<{ account: string; args: string[] }> {
      const file = join(temporaryDirectory('values'), 'values.yaml');
      writeFileSync(
        file,
        JSON.stringify({
          sync: { kubernetes: { enabled: true, namespaces: ['default'], services: ['*'], ...values } },
        }),
      );
      const text = renderChart(['-f', file], { release });
      const objects = parseAllDocuments(text)
        .map((one) => one.toJS())
        .filter((one) => one?.metadata?.name.includes('-sync-'));
      for (const object of objects.filter(({ kind }) => /Role|ServiceAccount/.test(kind))) {
        const { apiVersion, kind, metadata } = object;
        const scope = metadata.namespace ? `namespaces/${metadata.namespace}/` : '';
        await server.call(
          'POST',
          `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/${scope}${kind.toLowerCase()}s`,
          object,
        );
      }
      const { spec } = objects.find(({ kind }) => kind === 'Deployment').spec.template;
      return { account: spec.serviceAccountName, args: spec.containers[0].args };
    },
  };
}
