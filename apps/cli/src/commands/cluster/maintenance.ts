import { idText } from '@muster/base';
import type { Alarm } from '@muster/kv';
import { parseHex } from '../../flags/numbers.ts';
import type { Run } from '../../parser/command.ts';
import { alarmView } from '../../print/cluster-views.ts';
import { doneView } from '../../print/header.ts';
import { badArgs, Exit, Failure, onlyArg } from '../../process/failure.ts';
import type { CLUSTER_FLAGS } from './definitions.ts';
import { eachEndpoint } from './endpoint.ts';

const ALL_ALARMS = { action: 'get', memberId: 0n, alarm: 'none' } as const;

export const alarmList: Run = async (call) => {
  if (call.args.length > 0) throw badArgs('alarm list command accepts no arguments');
  await call.printer.print(alarmView(await call.send((api, options) => api.alarm(ALL_ALARMS, options))));
};

/** Deactivates all active alarms and prints them. */
export const alarmDisarm: Run = async (call) => {
  if (call.args.length > 0) throw badArgs('alarm disarm command accepts no arguments');
  const { api, options } = await call.connect();
  const raised = await api.alarm(ALL_ALARMS, options(call.signal));
  let { header } = raised;
  const alarms: Alarm[] = [];
  for (const { memberId, alarm } of raised.alarms) {
    const done = await api.alarm({ action: 'deactivate', memberId, alarm }, options(call.signal));
    header = done.header;
    alarms.push(...done.alarms);
  }
  await call.printer.print(alarmView({ header, alarms }));
};

export const defrag: Run<typeof CLUSTER_FLAGS> = async (call) => {
  const failed = await eachEndpoint(
    call,
    'defragment etcd member[%s]',
    async (endpoint, { api, options }) => {
      await api.defragment(options(call.signal));
      call.io.out(`Finished defragmenting etcd member[${endpoint}]\n`);
    },
  );
  if (failed !== undefined) throw new Failure('', Exit.ERROR);
};

/** Asks the leader, which must be among the endpoints. */
export const moveLeader: Run = async (call) => {
  const text = onlyArg(call.args, 'move-leader command needs 1 argument');
  const targetId = parseHex(text, 'ParseUint', badArgs);
  for (const endpoint of call.globals.endpoints) {
    const { api, options } = await call.connect([endpoint]);
    const { leader, header } = await api.status(options(call.signal));
    if (header.memberId !== leader) continue;
    const result = await api.moveLeader({ targetId }, options(call.signal));
    const line = `Leadership transferred from ${idText(leader)} to ${idText(targetId)}\n`;
    return call.printer.print(doneView(line, 'MoveLeaderResponse', result));
  }
  throw badArgs(`no leader endpoint given at [${call.globals.endpoints.join(' ')}]`);
};

export function downgradeTo(action: 'validate' | 'enable' | 'cancel'): Run {
  return async (call) => {
    const [version = ''] = call.args;
    if (action !== 'cancel' && version === '') throw badArgs('TARGET_VERSION not provided');
    if (call.args.length > (action === 'cancel' ? 0 : 1)) throw badArgs('too many arguments');
    const result = await call.send((api, options) => api.downgrade({ action, version }, options));
    const line = `Downgrade ${action} success, cluster version ${result.version}\n`;
    await call.printer.print(doneView(line, 'DowngradeResponse', result));
  };
}
