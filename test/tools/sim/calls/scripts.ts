/**
 * Outages that random seeds meet too rarely. Each script has the name of the planted bug that it must catch, so a script that has lost
 * its point fails its test. A seed decides only what the script leaves open, such as the moments of the calls.
 */
import { Prng } from '@muster/base';
import { SERVICE, type SimInstance } from './fleet.ts';
import { FAULTS } from './network.ts';
import type { Result } from './run.ts';
import type { Tally } from './tally.ts';
import { type Setting, World } from './world.ts';

type Script = {
  /** What the caller does right. */
  readonly what: string;
  readonly setting?: Partial<Setting>;
  readonly play: (world: World) => Promise<void>;
};

const USUAL: Setting = {
  zones: ['a'],
  hasAffinity: false,
  perSecond: 5,
  ttl: 30,
  waitMs: 0,
  forwardMs: undefined,
};

/** Starts an instance in each of the zones, and lets the caller learn of them. */
async function startIn(world: World, ...zones: string[]): Promise<[SimInstance, ...SimInstance[]]> {
  const instances = zones.map((zone) => world.fleet.start(0, undefined, zone));
  await world.wait(2_000);
  return instances as [SimInstance, ...SimInstance[]];
}

/** Returns an instance that has the port of a dead one, which is still registered. */
async function startHeir(world: World): Promise<SimInstance> {
  const [dead] = await startIn(world, 'a');
  world.fleet.end(dead, 'dies');
  const heir = world.fleet.start(0, dead.url);
  await world.wait(2_000);
  return heir;
}

export const SCRIPTS: Readonly<Record<string, Script>> = {
  'failing-instance-is-not-compared': {
    what: 'three failing instances do not excuse each other while a fourth has only failed long ago',
    setting: { perSecond: 20, hasAffinity: true },
    async play(world) {
      const instances = await startIn(world, 'a', 'a', 'a', 'b');
      world.fleet.repeatBad('failing', 60, 5);
      await world.wait(40_000);
      for (const instance of instances.slice(0, 3)) world.fleet.behave(instance, 'failing');
      await world.callFor(10_000);
    },
  },
  'any-failure-counts': {
    what: 'an idle instance is not ejected for separate spells of requests that fail everywhere',
    async play(world) {
      await startIn(world, 'a', 'a', 'b');
      for (let spell = 0; spell < 4; spell++) {
        world.fleet.repeatBad('failing', 30, 5);
        await world.wait(40_000);
        world.call();
        await world.wait(1_000);
      }
    },
  },
  'revoked-login-is-called-until-its-deletion': {
    what: 'a revoked server gets no calls from a caller whose subscription ends before the deletion',
    async play(world) {
      const [leaked] = await startIn(world, 'a', 'a');
      world.registry.revoke(SERVICE, leaked.loginId, 0);
      await world.wait(100);
      world.registry.setRefusal('INVALID_AUTH_TOKEN');
      world.fleet.revoke(leaked, false);
      await world.callFor(10_000);
      world.registry.setRefusal(undefined);
    },
  },
  'revoked-heir-is-forgotten': {
    what: 'a revoked server gets no calls by the expired registration of the instance that had its port',
    async play(world) {
      world.fleet.revoke(await startHeir(world), false);
      await world.wait(7_000);
      world.registry.wipe();
      await world.callFor(10_000);
    },
  },
  'revoked-heir-is-forgotten-at-a-wipe': {
    what: 'a revoked server gets no calls after a wipe by the registration that had its port',
    async play(world) {
      const heir = await startHeir(world);
      world.registry.revoke(SERVICE, heir.loginId, 0);
      await world.wait(100);
      world.registry.wipe();
      world.fleet.revoke(heir, false);
      await world.callFor(10_000);
    },
  },
  'old-key-taints-its-instance': {
    what: 'an instance that has a new key and has outlived a wipe is retained when it expires',
    async play(world) {
      const heir = await startHeir(world);
      world.fleet.revoke(heir, true);
      await world.wait(45_000);
      world.registry.wipe();
      await world.wait(15_000);
      world.fleet.link(heir, false);
      await world.callFor(50_000, 1);
    },
  },
  'refused-view-checks-no-member': {
    what: 'a caller whose login had expired leaves a member that has frozen meanwhile',
    async play(world) {
      const [old] = await startIn(world, 'a');
      world.registry.setRefusal('INVALID_AUTH_TOKEN');
      await world.wait(1_000);
      world.registry.freeze(25_000);
      world.registry.setRefusal(undefined);
      world.fleet.start();
      await world.wait(6_000);
      world.fleet.end(old, 'dies');
      await world.callFor(20_000);
    },
  },
  'reconnect-backs-off-for-minutes': {
    what: 'a caller that has been away for long learns of a new instance soon after the registry is back',
    async play(world) {
      const [old] = await startIn(world, 'a');
      world.registry.setReachable(false);
      world.fleet.start();
      world.fleet.end(old, 'dies');
      await world.wait(60_000);
      world.registry.setReachable(true);
      await world.callFor(10_000);
    },
  },
  'refused-caller-waits-too-long': {
    what: 'a caller whose permission is back calls again soon',
    async play(world) {
      await startIn(world, 'a');
      world.registry.setRefusal('PERMISSION_DENIED');
      await world.callFor(30_000);
      world.registry.setRefusal(undefined);
      await world.callFor(10_000);
    },
  },
  'reset-is-not-repeated': {
    what: 'an idempotent call whose instance dies under it goes to another',
    async play(world) {
      const [dying] = await startIn(world, 'a', 'a', 'a');
      for (let i = 0; i < 20; i++) world.call();
      await world.wait(1.5);
      world.fleet.end(dying, 'dies');
      await world.wait(45_000);
    },
  },
  'reset-is-repeated-once': {
    what: 'an idempotent call is repeated a second time after two forwarders that had broken connections before',
    setting: { forwardMs: 1, perSecond: 20 },
    async play(world) {
      const instances = await startIn(world, 'a', 'a', 'b');
      for (const instance of instances.slice(0, 2)) world.fleet.end(instance, 'dies');
      await world.callFor(5_000);
      await world.wait(45_000);
    },
  },
  'failed-operation-counts-again': {
    what: 'an instance is not ejected for two operations that fail everywhere, whatever its predecessor has failed',
    async play(world) {
      const [old] = await startIn(world, 'a');
      for (const fault of FAULTS) world.fleet.repeatBad(fault, 10, 5);
      await world.wait(5_000);
      world.fleet.drain(old);
      await startIn(world, 'a', 'a', 'a');
      world.fleet.repeatBad('failing', 200, 20);
      await world.callFor(5_000);
    },
  },
  'probes-ignore-errors': {
    what: 'load probes do not move calls to an idle instance that fails all of them',
    setting: { waitMs: 500, perSecond: 20 },
    async play(world) {
      const instances = await startIn(world, 'a', 'a', 'a');
      await world.callFor(2_000);
      for (const instance of instances.slice(0, 2)) world.fleet.behave(instance, 'failing');
      await world.callFor(30_000);
    },
  },
  'instance-is-ejected-once': {
    what: 'an instance that still hangs after its ejection is ejected again, and loses its keys',
    setting: { hasAffinity: true },
    async play(world) {
      const [hung] = await startIn(world, 'a', 'a');
      world.fleet.behave(hung, 'hung');
      await world.callFor(120_000);
    },
  },
  'slow-call-looks-only-once': {
    what: 'a call that connects to a vanished host goes on looking when the retry budget is spent',
    async play(world) {
      const [gone] = await startIn(world, 'a', 'a');
      world.fleet.end(gone, 'vanishes');
      for (let i = 0; i < 350; i++) world.call();
      await world.wait(45_000);
    },
  },
};

export async function runScript(name: string, seed: number, tally: Tally): Promise<Result> {
  const script = SCRIPTS[name];
  if (!script) throw new Error(`expected one of the scripts ${Object.keys(SCRIPTS).join(', ')}`);

  const world = new World(new Prng(seed), { ...USUAL, ...script.setting }, tally);
  await script.play(world);
  await world.heal();
  return world;
}
