/** The product's part of the simulator: the SDK's connection, view and calls, put together as `ViewManager` does. */
import type { Clock, Prng } from '@muster/base';
import { ServicePool } from '@muster/calls';
import { RetainingSource } from '@muster/services';
import { ProbeBudget } from '../../../../packages/calls/src/load/load-meter.ts';
import type { Target } from '../../../../packages/calls/src/pick/target.ts';
import { SILENT_LOGGER } from '../../../../packages/sdk/src/core/events.ts';
import { watchStore } from '../../../../packages/sdk/src/node/discovery/cached-view.ts';
import { MemberCheck } from '../../../../packages/sdk/src/node/discovery/member-check.ts';
import {
  createWithdrawalTest,
  PermittedView,
} from '../../../../packages/sdk/src/node/discovery/permitted-view.ts';
import { followRouting, isCatchingUp } from '../../../../packages/sdk/src/node/discovery/view-manager.ts';
import { LiveServiceView } from '../../../../packages/sdk/src/services/service-view.ts';
import { Connection } from '../../../../packages/sdk/src/transport/connection.ts';
import { Endpoints } from '../../../../packages/sdk/src/transport/endpoints.ts';
import { SERVICE } from './fleet.ts';
import type { SimNetwork } from './network.ts';
import { MEMBERS, type SimRegistry } from './registry.ts';

type CallerOptions = {
  readonly clock: Clock;
  readonly prng: Prng;
  readonly registry: SimRegistry;
  readonly network: SimNetwork;
  readonly zone: string | undefined;
};

/** A pool that also tells which instances it has ejected, and how many calls it counts as in flight. */
export class Caller extends ServicePool {
  /** By id, what the pool knows of each instance that it has tried. */
  readonly #tried = new Map<string, Target>();
  /** Also what it knew of instances that it has forgotten since. */
  readonly #everTried = new Set<Target>();

  override getConnections(target: Target) {
    this.#tried.set(target.instance.id, target);
    this.#everTried.add(target);
    return super.getConnections(target);
  }

  countInFlight(): number {
    return [...this.#everTried].reduce((sum, { load }) => sum + load.inFlight, 0);
  }

  listEjected(): string[] {
    return [...this.#tried].filter(([, target]) => target.isEjected(this.clock.nowMs())).map(([id]) => id);
  }
}

export function createCaller({ clock, prng, registry, network, zone }: CallerOptions): Caller {
  const common = { clock, prng, logger: SILENT_LOGGER, namespace: undefined };
  const endpoints = new Endpoints(MEMBERS, clock, prng);
  const connection = new Connection({
    ...common,
    endpoints,
    transport: registry,
    headers: {},
    clientName: 'caller',
  });
  const check = new MemberCheck(connection, clock);

  const live = new LiveServiceView(SERVICE, { calls: true }, { ...common, connection });
  const view = new PermittedView(live, createWithdrawalTest(connection));
  const { openPool, openProbeConnection, probe, confirm } = network;
  const source = new RetainingSource(view, {
    clock,
    prng,
    probe,
    confirm,
    isStoreReplaced: watchStore(view),
  });

  const caller = new Caller(SERVICE, source, {
    clock,
    prng,
    openPool,
    openProbeConnection,
    probeBudget: new ProbeBudget(() => ({ active: 0, idle: 0 })),
    refresh: (done) => !isCatchingUp(view) && check.run('key', done),
    waits: true,
    zone,
  });
  followRouting(caller, SERVICE, view, {});
  return caller;
}
