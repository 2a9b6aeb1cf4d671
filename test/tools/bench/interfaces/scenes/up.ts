/** `musterd up` with many services and many variables, from its start until all services are up. The CPU time includes the stop. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { follow, type Scene, sh } from '../case.ts';
import { numbered, times } from './requests.ts';

/** A server that costs next to nothing, so that the figures are those of `up`. */
const SERVER = `use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ENV{PORT}", Listen => 16, ReuseAddr => 1) or die $!;
1 while $server->accept;`;

const toVariable = (i: number) => numbered('VARIABLE_', i);
const toService = (i: number) => numbered('s', i);
const lastVariable = (size: number) => `${toVariable(size - 1)}=value`;
const up = (file: string) => sh(`musterd up --file ${file} --local-proxy $FREE_PORT 2>&1`);

const VARIABLES: Scene = {
  name: 'variables',
  sizes: [2000, 20_000],
  async prepare({ folder, size }) {
    const write = (file: string, fields: object) => {
      const job = { command: ['env'], register: false, restart: 'no', ...fields };
      writeFileSync(join(folder, file), stringify({ services: { job } }));
    };
    // Every tenth variable refers to an earlier one.
    const lines = times(
      size,
      (i) => `${toVariable(i)}=${i % 10 === 9 ? `\${${toVariable(i - 1)}}` : `value-${i}`}\n`,
    );
    writeFileSync(join(folder, 'job.env'), lines.join(''));
    write('env-file.yaml', { env_file: 'job.env' });
    write('environment.yaml', {
      environment: Object.fromEntries(times(size, (i) => [toVariable(i), `value-${i}`])),
    });
  },
  cases: [
    ['up with an env file', 'command', up('env-file.yaml'), lastVariable],
    ['up with keys in YAML', 'command', up('environment.yaml'), lastVariable],
  ],
};

const SERVICES: Scene = {
  name: 'services',
  sizes: [10, 100],
  async prepare({ folder, size }) {
    // The services form a tree, in which each depends on its parent and calls it.
    const describe = (i: number) => {
      const parent = toService(Math.floor((i - 1) / 3));
      const links = i > 0 && { depends_on: [parent], environment: { PARENT: `\${${parent}.address}` } };
      return [toService(i), { command: ['perl', 'server.pl'], scheme: 'tcp', ...links }];
    };
    writeFileSync(join(folder, 'server.pl'), SERVER);
    writeFileSync(
      join(folder, 'muster.yaml'),
      stringify({ services: Object.fromEntries(times(size, describe)) }),
    );
  },
  cases: [['up', 'command', follow(up('muster.yaml')), 'All services are up']],
};

const WORKERS: Scene = {
  name: 'workers and jobs',
  sizes: [10, 100],
  async prepare({ folder, size }) {
    // Each worker waits for a job of its own.
    const describe = (i: number) => {
      if (i % 2 === 0) return [toService(i), { command: ['true'], job: true }];
      return [toService(i), { command: ['sleep', 'infinity'], worker: true, depends_on: [toService(i - 1)] }];
    };
    const services = Object.fromEntries(times(size, describe));
    writeFileSync(join(folder, 'muster.yaml'), stringify({ services }));
  },
  cases: [['up', 'command', follow(up('muster.yaml')), 'All services are up']],
};

export const UP_SCENES = [VARIABLES, SERVICES, WORKERS];
