/** Replaces every instance of a service, while callers pick one after each change. It answers with its CPU seconds. */
import { answerParent } from './clients.ts';
import type { DeploySettings } from './deploy.ts';

const AT_A_TIME = 25;

const { url, sdk, service, instances, callers }: DeploySettings = JSON.parse(process.argv[2] as string);
const { connect }: typeof import('@muster/sdk') = await import(sdk);

async function send(method: string, id: string, body?: object): Promise<void> {
  const init = {
    method,
    headers: { 'content-type': 'application/json' },
    body: body ? JSON.stringify(body) : null,
  };
  const response = await fetch(`${url}/v1/services/${service}/instances/${id}`, init);
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${id}: ${response.status} ${text}`);
}

function register(major: number, i: number, status = 'up'): Promise<void> {
  const place = { url: `http://127.${major}.${i >> 8}.${i & 255}:9/`, zone: `z${i % 3}` };
  return send('PUT', `v${major}-${i}`, { ...place, version: `${major}.0.0`, status, ttl: '30m' });
}

async function forEachInstance(work: (i: number) => Promise<void>): Promise<void> {
  let next = 0;
  const workers = Array.from({ length: AT_A_TIME }, async () => {
    while (next < instances) await work(next++);
  });
  await Promise.all(workers);
}

await forEachInstance((i) => register(1, i));
const views = await Promise.all(
  Array.from({ length: callers }, () => connect({ endpoints: url }).services.discover(service)),
);
const replaced = views.map((view) => {
  let left = instances;
  view.pick();
  return new Promise<void>((resolve) =>
    view.on('change', ({ removed }) => {
      view.pick();
      if ((left -= removed.length) === 0) resolve();
    }),
  );
});

answerParent(async () => {
  const before = process.cpuUsage();
  await forEachInstance(async (i) => {
    await register(2, i);
    await register(1, i, 'draining');
    await send('DELETE', `v1-${i}`);
  });
  await Promise.all(replaced);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
});
