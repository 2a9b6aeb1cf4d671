/** The commands for traffic rules and lanes. */

import { getRules, listLanes, putLanes } from '@muster/sdk/admin';
import { describeLanesOff, describeRoutes } from '@muster/services';
import type { Flags } from '../../flags/flag.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { listView } from '../../print/printer.ts';
import { badArgs } from '../../process/failure.ts';
import { openRegistry, readNamespace } from './scope.ts';
import { readServiceName } from './service.ts';

export const showRules: RunVerb<Flags> = async (call) => {
  const service = readServiceName(call.args, 'rules');
  const { routes, affinity, canary } = (await (await openRegistry(call)).send(getRules({ service }))).body;
  const rows = routes.map((route, at) => [route.name ?? String(at + 1), describeRoutes([route])]);
  if (affinity) rows.push(['all', describeRoutes([], affinity)]);
  if (rows.length === 0) call.io.err(`${service} has no rules, so all its instances get calls\n`);
  return listView(['ROUTE', 'RULE'], rows, () => ({ routes, ...(affinity && { affinity }), canary }));
};

export async function allowLanes(call: VerbCall, allowed: boolean): Promise<void> {
  if (call.args.length > 0) throw badArgs('this is a setting of all lanes, and accepts no arguments');
  const ns = readNamespace(call);
  await (await openRegistry(call)).send(putLanes({ allowed }));
  call.io.out(`Lanes are ${allowed ? 'allowed' : 'off'} in the namespace ${ns}\n`);
}

export const showLanes: RunVerb<Flags> = async (call) => {
  if (call.args.length > 0) throw badArgs('lane list command accepts no arguments');
  const ns = readNamespace(call);
  const { body: lanes } = await (await openRegistry(call)).send(listLanes({ traffic: true }));
  if (!lanes.allowed) call.io.err(`Warning: ${describeLanesOff(ns)}\n`);
  const rows = lanes.instances.map((instance) => {
    const { lane = '', service, id, url = '', status, health, calls, lastReached = [] } = instance;
    return [lane, service, id, url, status, health, String(calls), lastReached.join(' ')];
  });
  const head = ['LANE', 'SERVICE', 'INSTANCE', 'ADDRESS', 'STATUS', 'HEALTH', 'CALLS', 'LAST REACHED'];
  return listView(head, rows.sort(), () => lanes);
};
