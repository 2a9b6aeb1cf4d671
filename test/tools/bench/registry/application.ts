/** What Muster's own processes cost beside eleven services that call each other: under `musterd up`, and under a `musterd run` each. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Project } from '../../../support/application.ts';
import { awaitOutput } from '../../../support/musterd-proxy.ts';
import type { Figure, Row, Size } from '../scenarios.ts';
import { type Cluster, residentBytes } from '../servers.ts';

/** The calls of Online Boutique, without the cart's database. */
const CALLS = {
  frontend: ['ad', 'cart', 'catalog', 'checkout', 'currency', 'recommendation', 'shipping'],
  checkout: ['cart', 'catalog', 'currency', 'email', 'payment', 'shipping'],
  recommendation: ['catalog'],
  load: ['frontend'],
  ...{ ad: [], cart: [], catalog: [], currency: [], email: [], payment: [], shipping: [] },
};
const PAUSE_MS = 50;

export const APPLICATION_ROWS: readonly Row[] = [
  {
    id: 'up.memory',
    title: 'Eleven services under `up`: resident memory of Muster, to `run`',
    unit: 'MB',
    target: { most: 0.25 },
    against: 'run.memory',
  },
  { id: 'run.memory', title: '- under eleven `musterd run` and a registry', unit: 'MB', target: undefined },
  {
    id: 'up.start',
    title: 'CPU of Muster until all of them serve, to `run`',
    unit: 's',
    target: { most: 0.3 },
    against: 'run.start',
  },
  { id: 'run.start', title: '- under eleven `musterd run` and a registry', unit: 's', target: undefined },
  {
    id: 'up.calls',
    title: 'Pages while each is restarted in turn, of which none failed',
    unit: '',
    target: undefined,
  },
];

const formatCalls = (called: readonly string[]) => called.map((name) => `\${${name}.url}`).join(' ');
const listOwn = (project: Project) =>
  [...project.listProcesses()].filter(([, words]) => !/^\S+ program\.cjs/.test(words)).map(([pid]) => pid);
const sum = (values: readonly number[]) => values.reduce((a, b) => a + b);

/** Includes the children that have ended. */
function readCpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').replace(/.*\) /s, '').split(' ');
  return sum(fields.slice(11, 15).map(Number)) / 100;
}

async function startEach(project: Project): Promise<void> {
  await awaitOutput(project.spawn(...project.portFlags), /The console/);
  const runs = Object.entries(CALLS).map(([name, called]) =>
    project.spawn('run', name, `--env=CALLS=${formatCalls(called)}`, '--', process.execPath, 'program.cjs'),
  );
  await Promise.all(runs.map((run) => awaitOutput(run, /is registered at/)));
}

/** Throws if a call fails. etcd has nothing to compare with. */
export async function measureApplication({ program }: Cluster, size: Size): Promise<Figure[]> {
  if (!program.hasV1) return [];
  const figures: Figure[] = [];
  for (const way of ['run', 'up']) {
    using project = await Project.create();
    const [server = ''] = program.args;
    if (server.endsWith('muster-server.js'))
      project.musterd = [process.execPath, join(server, '../musterd.js')];
    project.write(
      Object.fromEntries(
        Object.entries(CALLS).map(([name, called]) => [
          name,
          { environment: { CALLS: formatCalls(called) } },
        ]),
      ),
    );
    await (way === 'up' ? project.up() : startEach(project));
    figures.push({ id: `${way}.start`, value: sum(listOwn(project).map(readCpuSeconds)) });
    const callers = project.keepCalling(() => project.get('load'), PAUSE_MS);
    await sleep(size.fleet.idleSeconds * 1000);
    figures.push({
      id: `${way}.memory`,
      value: sum(listOwn(project).map((pid) => residentBytes(pid).all)) / 1e6,
    });
    const before = callers.counts.calls;
    const { status, output } =
      way === 'up' ? await project.command('restart', ...Object.keys(CALLS)) : { status: 0, output: '' };
    const failures = await callers.stop();
    if (status !== 0 || failures.length > 0) throw new Error(`${way}: ${output}${failures.join('\n')}`);
    if (way === 'up') figures.push({ id: 'up.calls', value: callers.counts.calls - before });
  }
  return figures;
}
