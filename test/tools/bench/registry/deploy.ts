/** What the rolling deploy of one large service costs the clients that call it. */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Figure, Row, Size } from '../scenarios.ts';
import type { Cluster, Node } from '../servers.ts';
import { forkClients } from './clients.ts';

export type DeploySettings = Record<'url' | 'sdk' | 'service', string> &
  Record<'instances' | 'callers', number>;

const CALLERS = 10;
/** For each instance, a new one registers, and the old one drains and deregisters. */
const CHANGES_PER_INSTANCE = 3;

export const DEPLOY_ROWS: readonly Row[] = [
  {
    id: 'deploy',
    title: 'Deploy of 1,000 instances, CPU of 10 callers',
    unit: 's',
    target: { most: 0.05 },
    against: 'deploy.earlier',
  },
  { id: 'deploy.earlier', title: '- with an earlier SDK', unit: 's', target: undefined },
  {
    id: 'deploy.large',
    title: 'Changes that a caller follows among 4,000 instances, to 250',
    unit: 'CPU-s per million',
    target: { most: 1.5 },
    against: 'deploy.small',
  },
  { id: 'deploy.small', title: '- among 250', unit: 'CPU-s per million', target: undefined },
];

/** The CPU includes that of the requests which make the changes. etcd has no balancer to compare with. */
export async function deploy({ nodes, program }: Cluster, size: Size): Promise<Figure[]> {
  if (!program.hasV1) return [];
  const { small, medium, large, earlier } = size.deploy;
  const measure = async (service: string, instances: number, sdk = '@muster/sdk') => {
    const settings: DeploySettings = {
      url: (nodes[0] as Node).url,
      sdk,
      service,
      instances,
      callers: CALLERS,
    };
    await using child = await forkClients(new URL('deploy.child.ts', import.meta.url), settings);
    return await child.ask<number>('deploy');
  };
  const measureChange = async (service: string, instances: number) =>
    (1e6 * (await measure(service, instances))) / (instances * CHANGES_PER_INSTANCE * CALLERS);
  const figures = [
    { id: 'deploy', value: await measure('medium', medium) },
    { id: 'deploy.small', value: await measureChange('small', small) },
    { id: 'deploy.large', value: await measureChange('large', large) },
  ];
  if (earlier === undefined) return figures;
  const sdk = pathToFileURL(resolve(earlier, 'packages/sdk/src/node/index.ts')).href;
  return [...figures, { id: 'deploy.earlier', value: await measure('earlier', medium, sdk) }];
}
