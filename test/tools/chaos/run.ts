/** A whole chaos run, inside its sandbox. */
import { Prng } from '@muster/base';
import { connect } from '@muster/sdk';
import { Cluster } from './cluster.ts';
import { FAULTS, Nemesis } from './nemesis.ts';
import type { Report } from './report.ts';
import { runRound } from './round.ts';
import type { WorldOptions } from './sandbox.ts';
import type { AckLog } from './workloads/ack-log.ts';
import { Registrations } from './workloads/registrations.ts';

/** Of faults; what is checked afterwards takes about half as long again. */
const ROUND_MS = 60_000;
const REGISTRATIONS = 8;
const SMOKE = ['partition', 'kill'];

/** Runs until the time is over or something is found. The report has it all. */
export async function runChaos(options: WorldOptions, report: Report): Promise<void> {
  const { seed, dir } = options;
  const prng = new Prng(seed);
  report.note(`seed ${seed}, ${options.members} members, ${options.minutes} minutes`);
  const cluster = await Cluster.start({ size: options.members, seed, dir, report });
  const endpoints = cluster.machines.map(({ clientUrl }) => clientUrl);
  const client = connect({ endpoints, clientName: 'chaos registrations' });
  const nemesis = new Nemesis(cluster, options.faults ?? Object.keys(FAULTS));
  const rounds: AckLog[] = [];
  const end = performance.now() + options.minutes * 60_000;
  try {
    const registrations = await Registrations.start(client, REGISTRATIONS, cluster);
    for (
      let number = 1;
      number === 1 || (performance.now() < end && report.violations.length === 0);
      number++
    ) {
      report.note(`round ${number}`);
      const faultsPrng = new Prng(String(prng.uint64()));
      const left = Math.max(5_000, Math.min(ROUND_MS, end - performance.now()));
      const faults = () => (options.smoke ? smoke(nemesis, faultsPrng) : nemesis.run(faultsPrng, left));
      rounds.push(
        await runRound({
          cluster,
          number,
          dir,
          prng: new Prng(String(prng.uint64())),
          registrations,
          faults,
        }),
      );
      report.count('rounds');
    }
    // Nothing that a later round did took anything of an earlier one.
    if (rounds.length > 1) for (const acks of rounds) await acks.check();
    if (!options.smoke) report.checkFaults();
    for (const [name, packets] of Object.entries(await cluster.network.totals())) {
      report.count(`packets ${name}`, packets);
    }
  } finally {
    await client.close();
    await cluster.close();
  }
}

/** One fault of the network and one of a process, each of which must be felt. */
async function smoke(nemesis: Nemesis, prng: Prng): Promise<void> {
  for (const kind of SMOKE) await nemesis.inject(kind, prng, performance.now() + 3_000);
}
