/** Removes a terminating pod's member from the cluster if its StatefulSet was scaled down. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { trustListed } from '@muster/base';
import type { ClusterAdmin } from './cluster-admin.ts';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const API_TIMEOUT_MS = 5_000;
const PAUSE_MS = 1_000;
/** Retries must end before Kubernetes kills the pod. */
const PATIENCE_MS = 20_000;

type Pod = {
  readonly name: string;
  /** The address of the Kubernetes API. */
  readonly host: string;
  readonly port: string;
  /** The folder with the token of the pod's service account. */
  readonly account?: string;
};

/** Resolves with a description of the outcome. Rejects if Kubernetes or the cluster does not respond in time. */
export async function leaveOnScaleDown(pod: Pod, admin: ClusterAdmin): Promise<string> {
  const [, set = '', ordinal = ''] = /^(.+)-(\d+)$/.exec(pod.name) ?? [];
  if (set === '') throw new Error(`${pod.name} is not a pod of a StatefulSet`);
  const { spec } = await statefulSet(pod, set);
  const first = spec.ordinals?.start ?? 0;
  // Scaling to zero pauses the cluster, which keeps its members and data.
  if (spec.replicas === 0 || Number(ordinal) < first + spec.replicas) return `${pod.name} will be back`;
  for (const deadline = performance.now() + PATIENCE_MS; ;) {
    try {
      const self = (await admin.members()).find(({ name }) => name === pod.name);
      if (self !== undefined) await admin.remove(self.id);
      return `${pod.name} has left the cluster`;
    } catch (error) {
      // Membership changes run one at a time, and other pods may be leaving too.
      if (performance.now() > deadline) throw error;
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}

type StatefulSet = {
  readonly spec: { readonly replicas: number; readonly ordinals?: { readonly start?: number } };
};

async function statefulSet({ host, port, account = ACCOUNT }: Pod, name: string): Promise<StatefulSet> {
  const [ca, token, namespace] = ['ca.crt', 'token', 'namespace'].map((file) =>
    readFileSync(join(account, file), 'utf8').trim(),
  );
  const asked = get({
    host,
    port,
    ...trustListed({ ca }),
    path: `/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`,
    headers: { authorization: `Bearer ${token}`, accept: 'application/json' },
    signal: AbortSignal.timeout(API_TIMEOUT_MS),
  });
  const [answer] = (await once(asked, 'response')) as [IncomingMessage];
  const text = Buffer.concat(await answer.toArray()).toString();
  if (answer.statusCode !== 200)
    throw new Error(`Kubernetes answers ${answer.statusCode}: ${text.slice(0, 300)}`);
  return JSON.parse(text) as StatefulSet;
}
