/** The commands for traffic rules and lanes. */
import { describeLanesOff, describeRoutes, type Lanes, type Rules } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import type { Registry } from '@muster/registry';
import { RestFailure, type RestRequest } from '../../client/rest.ts';
import type { Flags } from '../../flags/flag.ts';
import type { Call, Run } from '../../parser/command.ts';
import { listView } from '../../print/printer.ts';
import { badArgs, Failure } from '../../process/failure.ts';
import { readNamespace, readServiceName } from './service.ts';
import { withRegistry } from './with-registry.ts';

/** A server knows its default for lanes, and shows rules to all who may read the service. Plain etcd has only the keys. */
async function askServerOrStore<T>(
  call: Call,
  request: RestRequest,
  useKeys: (rules: Registry['rules'], options: CallOptions) => Promise<T>,
): Promise<T> {
  try {
    const rest = await call.connectRest();
    return await rest.send<T>({ ...request, query: { ns: readNamespace(call) } }, call.signal);
  } catch (error) {
    if (!(error instanceof RestFailure) || error.problem) throw error;
    return withRegistry(call, await call.connect(), ({ rules }, options) => useKeys(rules, options));
  }
}

export const showRules: Run<Flags> = async (call) => {
  const name = { ns: readNamespace(call), service: readServiceName(call.args, 'rules') };
  const { routes } = await askServerOrStore<Rules>(
    call,
    { path: `/v1/services/${name.service}/rules` },
    async (rules, options) => ({ routes: [...(await rules.read(name, options)).document.routes] }),
  );
  if (routes.length === 0) call.io.err(`${name.service} has no rules, so all its instances get calls\n`);
  const rows = routes.map((route, at) => [route.name ?? String(at + 1), describeRoutes([route])]);
  return listView(['ROUTE', 'RULE'], rows, () => ({ routes }));
};

export async function allowLanes(call: Call, allowed: boolean): Promise<void> {
  if (call.args.length > 0) throw badArgs('this is a setting of all lanes, and accepts no arguments');
  const ns = readNamespace(call);
  await askServerOrStore(call, { method: 'PUT', path: '/v1/lanes', body: { allowed } }, (rules, options) =>
    rules.putLanes(ns, allowed, options),
  );
  call.io.out(`Lanes are ${allowed ? 'allowed' : 'off'} in the namespace ${ns}\n`);
}

export const listLanes: Run<Flags> = async (call) => {
  if (call.args.length > 0) throw badArgs('lane list command accepts no arguments');
  const ns = readNamespace(call);
  const lanes = await (await call.connectRest()).send<Lanes>(
    { path: '/v1/lanes', query: { ns } },
    call.signal,
  );
  if (!lanes.allowed) call.io.err(`Warning: ${describeLanesOff(ns)}\n`);
  const rows = lanes.instances.map(({ lane = '', service, id, url = '', status, health }) => [
    lane,
    service,
    id,
    url,
    status,
    health,
  ]);
  return listView(['LANE', 'SERVICE', 'INSTANCE', 'ADDRESS', 'STATUS', 'HEALTH'], rows.sort(), () => lanes);
};

/** Rejects unless the namespace allows lanes. */
export async function requireLanes(call: Call): Promise<void> {
  const ns = readNamespace(call);
  const { allowed } = await askServerOrStore(call, { path: '/v1/lanes' }, async (rules, options) => ({
    allowed: await rules.allowsLanes(ns, options),
  }));
  if (!allowed) throw new Failure(describeLanesOff(ns));
}
