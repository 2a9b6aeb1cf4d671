/** The machine and the versions that are measured. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpus, release, totalmem } from 'node:os';
import { read } from '../../../apps/dev/src/repository.ts';
import { condaProgram } from '../../support/conda.ts';
import { goProgram } from '../../support/go.ts';
import { findEnvoy } from '../../support/python.ts';

export function machine(): string {
  const [cpu] = cpus();
  return `${cpus().length} x ${cpu?.model.trim()}, ${(totalmem() / 1e9).toFixed(0)} GB, Linux ${release()}`;
}

function describePeer(name: string, path: string | undefined): string {
  assert(path, `${name} is missing: run npm run setup:interop`);
  const output = execFileSync(path, ['--version'], { encoding: 'utf8' });
  return `${name} ${/\d+\.\d+\.\d+/.exec(output)?.[0]}`;
}

/** Returns the line at the top of the page. Throws if a peer is not installed. */
export function describeSetup(): string {
  const versions = [
    `Muster ${JSON.parse(read('package.json')).version}`,
    `Node ${process.versions.node}`,
    describePeer('etcd', goProgram('etcd-3.7.5')),
    describePeer('Envoy', findEnvoy()),
    describePeer('Consul', condaProgram('consul')),
  ];
  return `Measured on ${machine()}, with ${new Intl.ListFormat('en-GB').format(versions)}.`;
}
