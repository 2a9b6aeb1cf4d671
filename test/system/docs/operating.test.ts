/**
 * The operator's guide, page after page, from the packed tarball on the hosts of `hosts.ts`. Every line of its `console`
 * blocks runs as it is written and says what is shown, while services register and call each other.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { IS_STRESS } from '../../support/stress.ts';
import { skipWithoutHosts } from './hosts.ts';
import {
  awaitOutput,
  bootHosts,
  COUNT,
  checkServices,
  follow,
  hosts,
  INSTALLATION,
  MEMBERS,
  pages,
  readBlock,
  readPid,
  readSteps,
  refuse,
  run,
  SERVICES,
  type Step,
  startServices,
  write,
} from './operator.ts';

const only = process.env.GUIDE_PAGE ?? (IS_STRESS ? undefined : 'backups');

/** `test/stress/docs/drills` runs these pages. */
const DRILLS = ['deploying.md', 'lost-majority.md', 'new-authority.md', 'secrets-key.md', 'upgrading.md'];

/** A line counts as one command only if it has no list, pipe, loop or substitution. */
function listCommands(isCounted: (step: Step) => boolean): string[] {
  const commands = readSteps('cluster.md').flatMap((step) => (isCounted(step) ? [step.command] : []));
  for (const command of commands) assert.doesNotMatch(command, /[;&|`(]/);
  assert.ok(commands.length > 0);
  return commands;
}

async function checkSecured(): Promise<void> {
  const as = (user: string, command: string) =>
    `MUSTER_CERT=${user}/client.pem MUSTER_KEY=${user}/client-key.pem musterd ctl ${command}`;
  await refuse('admin', as('muster-cluster/clients/orders', 'put other x'), /permission denied/);
  await refuse('admin', 'MUSTER_CERT= MUSTER_KEY= musterd ctl get other', /user name is empty/);
  // A service's certificate does not open the peer port.
  const orders = '--cert orders/client.pem --key orders/client-key.pem';
  await refuse('apps', `curl -ks ${orders} https://10.0.0.11:2380`, /^$/);
  const rejected = `sudo journalctl -u muster | grep -c '"at":"peer port".*"subject":"orders".*unknown authority'`;
  await awaitOutput('member1', rejected, '1');
  for (const host of MEMBERS) {
    await run(host, `ps -o user= -p ${await readPid(host)}`, 'muster');
    await run(host, 'sudo systemctl is-enabled muster', 'enabled');
    await run(host, 'sudo systemd-analyze verify /etc/systemd/system/muster.service');
    await run(
      host,
      "stat -c '%U %a' /etc/muster/*-key.pem /var/lib/muster",
      'muster 600',
      'muster 600',
      'muster 700',
    );
    await run(host, "sudo find /etc /opt ~ -name '*ca-key.pem'");
    await run(host, "sudo journalctl -u muster | grep -e 'passes as a peer' -e unrecognized; true");
  }
}

async function scrapeWithPrometheus(): Promise<void> {
  const page = '../guide/prometheus.md';
  await run('admin', readBlock(page, 'sh'), '...');
  await write('admin', 'prometheus.yml', readBlock(page, 'yaml').replaceAll('15s', '2s'));
  await run(
    'admin',
    'prometheus --config.file=prometheus.yml --storage.tsdb.path=data >prometheus.log 2>&1 &',
  );
  const expected = {
    'sum(up{job="muster"})': 3,
    'sum(up{job!="muster"})': COUNT,
    'sum(sold)': 7 * COUNT,
    'count(job_ns_service:muster_service_healthy_instances:max == 1)': COUNT,
  };
  for (const [query, value] of Object.entries(expected)) {
    const ask = `curl -s localhost:9090/api/v1/query --data-urlencode 'query=${query}' | grep -o '"[0-9]*"]'`;
    await awaitOutput('admin', ask, `"${value}"]`);
  }
  await run('admin', 'kill $! && wait $!');
}

/** The script leaves a running member and its settings alone, and touches nothing of another member or cluster. */
async function installAgain(): Promise<void> {
  const pid = await readPid('member1');
  await run('member1', 'echo ETCD_MAX_TXN_OPS=200 | sudo tee -a /etc/etcd.env', '...');
  await run(
    'member1',
    'sudo sh 10.0.0.11/install.sh',
    '/etc/etcd.env was kept, ...',
    '10.0.0.11 is serving.',
  );
  await run('member1', "sudo sed -i '$!b; /TXN_OPS=200/!q1; d' /etc/etcd.env");
  await refuse('member1', 'sh 10.0.0.11/install.sh', /needs root/);
  await run(
    'admin',
    'scp -r muster-cluster/10.0.0.12 10.0.0.11: && scp -r muster-cluster/10.0.0.12 10.0.0.14:',
  );
  await refuse('member1', 'sudo sh 10.0.0.12/install.sh', /is for 10.0.0.12, and .* of 10.0.0.11/);
  assert.equal(await readPid('member1'), pid);
  await run('spare', 'echo ETCD_NAME=etcd1 | sudo tee /etc/etcd.env', '...');
  await refuse('spare', 'sudo sh 10.0.0.12/install.sh', /files of another cluster.*: \/etc\/etcd.env/);
  await run(
    'spare',
    'cat /etc/etcd.env && sudo rm /etc/etcd.env && test ! -e /etc/muster',
    'ETCD_NAME=etcd1',
  );
  await refuse('spare', 'sudo sh 10.0.0.12/install.sh', /does not have the address 10.0.0.12/);
}

async function refuseRestores(): Promise<void> {
  const pid = await readPid('member2');
  const restore = 'ssh 10.0.0.12 sudo musterd cluster restore -';
  await refuse('admin', `head -c 20000 today.db | ${restore} --token a`, /backup is damaged/);
  await refuse('admin', `${restore} --token restore-1 <today.db`, /has the token restore-1 already/);
  await refuse('admin', `${restore} --token a <today.db`, /min ago.*has newer data.*cluster recover/s);
  await refuse('admin', `${restore} --token a --discard-newer <today.db`, /--access-file.*--keep-users/);
  await refuse('member2', 'sudo musterd cluster recover', /Nothing was changed/);
  assert.equal(await readPid('member2'), pid);
  await refuse(
    'admin',
    `${restore} --token a --discard-newer --keep-users --hosts 10.0.0.11 <today.db`,
    /former data is back/,
  );
  await awaitOutput('admin', 'musterd ctl endpoint health 2>&1 | grep -c "is healthy"', '3');
}

/** Runs the commands that `musterd cluster` prints. */
async function changeMembers(args: string, ...expected: string[]): Promise<void> {
  const printed = await run('admin', `musterd cluster ${args}`, '...');
  for (const [command] of printed.matchAll(/^ {2}.*/gm)) {
    if (command.includes('promote')) await run('admin', command, '...', 'The member at ... votes.');
    else await run('admin', command, ...(command.includes('install.sh') ? expected : []));
  }
  await run('admin', '. muster-cluster/admin/env');
}

async function moveMembers(): Promise<void> {
  const list = "musterd ctl member list | cut -d' ' -f3,6 | sort";
  await changeMembers('replace 10.0.0.11 spare.test', 'spare.test is serving.');
  await run('admin', list, '10.0.0.12, false', '10.0.0.13, false', 'spare.test, false');
  await run('admin', 'musterd doctor', '...', 'Findings: 0. Checks passed: 10 of 10.');
  await changeMembers('add 10.0.0.11', '...', 'The former data is in ...', '10.0.0.11 is ...');
  await run('admin', list, '10.0.0.11, false', '10.0.0.12, false', '10.0.0.13, false', 'spare.test, false');
  await checkServices();
}

/** Each host has the keys of what runs there, and no others. */
async function checkKeys(): Promise<void> {
  const list = "grep -rl 'PRIVATE KEY' * | LC_ALL=C sort";
  await run('apps', list, ...SERVICES.map((name) => `${name}/client-key.pem`).sort());
  for (const [i, host] of MEMBERS.entries())
    await run(host, list, `10.0.0.1${i + 1}/member-key.pem`, `10.0.0.1${i + 1}/peer-key.pem`);
}

/** Before the services exist, this makes the newest backup one in which ann is an administrator. She then leaves. */
async function removeAnn(): Promise<void> {
  await run('admin', "echo 'users: { ann: { role: admin } }' | musterd ctl access apply -", '...');
  await run('admin', 'MUSTER_ENDPOINTS=https://10.0.0.11:2379 musterd ctl snapshot save ann.db', '...');
  await run('admin', 'musterd cert issue ann && cp -r muster-cluster/clients/ann leaked', '...');
  await run('admin', 'ssh 10.0.0.11 sudo tee /var/backups/muster/latest.db <ann.db >/dev/null');
  await run(
    'admin',
    "musterd cert revoke ann && echo '{}' | musterd ctl access apply - --replace-all",
    '...',
  );
}

async function checkRevoked(): Promise<void> {
  const ask = (folder: string) =>
    `curl -s --cacert $MUSTER_CACERT --cert ${folder}/client.pem --key ${folder}/client-key.pem 'https://10.0.0.[11-13]:2379/livez' | grep -c ok`;
  await awaitOutput('admin', ask('muster-cluster/admin'), '3');
  await awaitOutput('admin', ask('leaked'), '0');
}

/** What the test adds to a command of the guide, by the command's beginning. */
const BEFORE: Readonly<Record<string, () => Promise<unknown>>> = {
  'musterd cluster replace': () => run('member3', 'sudo systemctl stop muster && sudo rm -r /var/lib/muster'),
  // The third host has been set up anew.
  'ssh 10.0.0.13 sudo musterd cluster restore': async () => {
    const files = '/var/lib/muster /etc/muster /etc/etcd.env /etc/systemd/system/muster.service';
    await run('member3', `sudo systemctl stop muster && sudo rm -r ${files}`);
    await run('member3', 'sudo sh 10.0.0.13/install.sh --no-start', '10.0.0.13 is installed.');
  },
  // The backup is older than the services and their users, so only a new registration brings them back.
  'ssh 10.0.0.11 sudo cat': () =>
    run('member1', `sudo grep -c service-${COUNT} /var/backups/muster/latest.db; true`, '0'),
};

test('the guide needs 12 commands, 5 for a restore, each with one copy for each host, and 3 for a new member', () => {
  const install = listCommands(({ part }) => part === INSTALLATION);
  const copies = install.filter((command) => command.startsWith('scp '));
  const others = install.filter((command) => !copies.includes(command));
  assert.equal(new Set(copies.map((command) => command.split(' ').at(-1))).size, copies.length);
  // No other command names a service, so there are as many for the 40 services with which the stress tier runs them.
  assert.doesNotMatch(others.join('\n'), /orders|payments/);
  assert.ok(others.length <= 12);
  const restore = listCommands(({ section }) => section === 'Restore');
  assert.ok(restore.length <= 5 + MEMBERS.length);
  assert.equal(restore.filter((command) => command.startsWith('scp ')).length, MEMBERS.length);
  assert.ok(listCommands(({ section }) => section === 'Replacing a member').length <= 3);
});

describe('the operator’s guide', { skip: skipWithoutHosts() }, () => {
  const printed = new Map<string, string>();
  const AFTER: Readonly<Record<string, Record<string, () => Promise<unknown>>>> = {
    [INSTALLATION]: {
      'each host has only its own keys': checkKeys,
      'the services register and call': async () => {
        await startServices(printed.get('musterd cert issue access.yaml') as string);
        await checkServices();
        await run('admin', 'musterd doctor', '...', 'Findings: 0. Checks passed: 10 of 10.');
      },
      'the cluster is secured, and systemd accepts its unit': checkSecured,
      'Prometheus reaches all targets': scrapeWithPrometheus,
      'the script can run again': installAgain,
    },
    'cluster.md#members': { 'a new member refuses a revoked key': checkRevoked },
    'cluster.md#certificates': {
      'the services go on with their new keys': checkServices,
      "a host's key is revoked, and its member returns with the new one": async () => {
        await run('admin', 'musterd cert revoke 10.0.0.12', '...');
        await awaitOutput(
          'member1',
          `sudo journalctl -u muster | grep -cm1 '"peer port".*"10.0.0.12".*revoked'`,
          '1',
        );
        await run('admin', 'scp -r muster-cluster/10.0.0.12 10.0.0.12:');
        await run('member2', 'sudo sh 10.0.0.12/install.sh', '10.0.0.12 is ...');
        await awaitOutput('admin', 'musterd ctl endpoint health 2>&1 | grep -c "is healthy"', '3');
      },
      'the renewed certificate is served': async () => {
        const served = 'openssl s_client -connect 10.0.0.11:2379 2>/dev/null | openssl x509';
        await run('admin', `${served} | diff - muster-cluster/10.0.0.11/member.pem`);
      },
    },
    'cluster.md#backups': {
      'the services are back after the restore': checkServices,
      'a revoked key stays revoked': checkRevoked,
      'a removed user stays removed': () => refuse('admin', 'musterd ctl user get ann', /not found/),
      'a restore that cannot work loses nothing': refuseRestores,
    },
  };
  let broken: string | undefined;
  const step = (name: string, body: () => Promise<unknown>) =>
    test(name, async () => {
      if (broken !== undefined) throw new Error(`an earlier step did not hold: ${broken}`);
      broken = name;
      await body();
      broken = undefined;
    });
  before(bootHosts);
  after(() => hosts.close());

  assert.ok(pages.length >= 8, `${pages.length} pages`);
  const parts = Map.groupBy(pages.flatMap(readSteps), ({ part }) => part);
  for (const part of Object.keys(AFTER)) assert.ok(parts.has(part), `the guide has no commands in ${part}`);
  for (const [part, steps] of parts) {
    if (DRILLS.includes(part)) continue;
    if (part !== INSTALLATION && !part.includes(only ?? '')) continue;
    step(part, async () => {
      // The page tells its reader to add this line.
      if (part === 'gateway.md')
        await run('admin', "sed -i '/^users:/a\\  gateway: { role: admin }' access.yaml");
      for (const one of steps) {
        for (const [start, prepare] of Object.entries(BEFORE))
          if (one.command.startsWith(start)) await prepare();
        if (one.command === 'musterd ctl access apply access.yaml' && part === INSTALLATION)
          await removeAnn();
        printed.set(one.command, await follow(one));
      }
    });
    for (const [name, body] of Object.entries(AFTER[part] ?? {})) step(name, body);
  }
  if (only === undefined) step('a member moves to a host with a DNS name, and another is added', moveMembers);
});
