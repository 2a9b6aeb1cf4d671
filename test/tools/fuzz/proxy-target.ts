/** Runs `musterd proxy` for a target, and checks after each input that it lives and holds little. */
import { readdirSync, readFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Prng } from '@muster/base';
import { connect as connectMuster } from '@muster/sdk';
import type { MusterMember } from '../../support/muster.ts';
import { addInstance, type ProxyProcess, startProxy } from '../../support/musterd-proxy.ts';
import { Tally, type Target, Violation } from './target.ts';

const RESIDENT_MIB_MAX = 400;
const FILES_MAX = 500;

export type Instance = readonly [service: string, server: Server, scheme?: string];

/** Returns the proxy's resident memory in MiB and the number of its open files. */
function measure({ child, checkRunning }: ProxyProcess): [number, number] {
  checkRunning();
  const path = `/proc/${child.process.pid}`;
  const mib = Math.round(Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`${path}/status`, 'utf8'))?.[1]) / 1024);
  const files = readdirSync(`${path}/fd`).length;
  if (!(mib <= RESIDENT_MIB_MAX && files <= FILES_MAX))
    throw new Violation(`the proxy holds ${mib} MiB and ${files} files`);
  return [mib, files];
}

/** `sendInput` gets the proxy's port, and resolves with a word for each thing that the input has come to. */
export async function openProxyTarget(
  { clientUrl }: MusterMember,
  name: string,
  servers: readonly Instance[],
  sendInput: (prng: Prng, port: number) => Promise<string[]>,
): Promise<Target> {
  const muster = connectMuster({ endpoints: clientUrl });
  const instances = await Promise.all(servers.map((instance) => addInstance(muster, ...instance)));
  // What a mutation has addressed to another host goes to a closed port.
  const proxy = await startProxy(clientUrl, [], { http_proxy: 'http://127.0.0.1:1' });

  const tally = new Tally();
  let peaks = [0, 0];
  const describe = tally.toString.bind(tally);
  tally.toString = () => `${describe()}; the proxy held at most ${peaks[0]} MiB and ${peaks[1]} files`;

  const run = async (prng: Prng) => {
    try {
      for (const word of await sendInput(prng, proxy.port)) tally.add(word);
    } catch (error) {
      // The end of a process is known later than that of its connections.
      await Promise.race([proxy.child.exited, pause(1000)]);
      throw error;
    } finally {
      peaks = measure(proxy).map((now, i) => Math.max(now, peaks[i] as number));
    }
  };
  const close = async () => {
    await Promise.all([proxy.child.stop('SIGKILL'), muster.close()]);
    for (const { kill } of instances) kill();
  };
  return { name, tally, run, close };
}
