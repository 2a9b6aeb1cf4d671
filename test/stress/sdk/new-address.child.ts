/** Runs in a network namespace of its own, and changes the host's address under registered instances. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createServer } from 'node:http';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { makeMember } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const [MEMBER, OLD, NEW] = ['10.9.0.1', '10.9.0.2', '10.9.0.3'];
const ip = (line: string) => execFileSync('ip', line.split(' '));
function take(address: string): void {
  ip(`address add ${address}/32 dev lo`);
  ip(`route replace local ${MEMBER} dev lo src ${address} table local`);
}

ip('link set lo up');
take(MEMBER);
// This client keeps its address, as one on another host would.
const clientUrl = `http://${MEMBER}:2379`;
const observer = connect({ endpoints: clientUrl });
const peerUrl = 'http://127.0.0.1:2380';
const dataDir = temporaryDirectory('address');
await makeMember({
  name: 'm',
  clientUrl,
  peerUrl,
  dataDir,
  initialCluster: `m=${peerUrl}`,
  flags: [],
  env: {},
}).start();
const view = await observer.services.discover('*');
take(OLD);

const program = [
  'run',
  'program',
  '--',
  process.execPath,
  '-e',
  'http.createServer((_, out) => out.end()).listen(process.env.PORT)',
];
const run = new Child(process.execPath, [MUSTERD, ...program], { env: { MUSTER_ENDPOINTS: clientUrl } });
const warnings: string[] = [];
const { services } = connect({
  endpoints: ['127.0.0.1:1', clientUrl],
  logger: { info() {}, warn: (line) => warnings.push(line) },
});
const register = (name: string, host?: string) =>
  services.register({ name, server: createServer().listen(0, host) });
const reach = (hosts: Record<string, string>) =>
  until(() => {
    const well = view.instances.filter(({ health }) => health !== 'critical');
    assert.deepEqual(
      Object.fromEntries(well.map(({ service, url = '' }) => [service, new URL(url).hostname])),
      hosts,
    );
  });
try {
  await (await register('named')).update({ url: 'http://named' });
  await register('bound', OLD);
  await register('derived');
  await reach({ named: 'named', bound: OLD, derived: OLD, program: OLD });
  take(NEW);
  ip(`address del ${OLD}/32 dev lo`);
  await reach({ named: 'named', bound: OLD, derived: NEW, program: NEW });
  await until(() => warnings.some((line) => /bound is registered at .* has lost that address/.test(line)));
} finally {
  await run.stop();
}
process.exit(0);
