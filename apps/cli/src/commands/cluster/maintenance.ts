import { idText } from '@muster/base';
import type { Alarm } from '@muster/kv';
import { FORMATS } from '../../flags/globals.ts';
import { parseHex } from '../../flags/numbers.ts';
import { verb } from '../../parser/command.ts';
import { alarmView } from '../../print/cluster-views.ts';
import { doneView } from '../../print/header.ts';
import { badArgs, CommandFailure, Exit, onlyArg } from '../../process/failure.ts';
import { ALL_ALARMS, CLUSTER_FLAGS, eachEndpoint } from './endpoint.ts';

export const ALARM_VERBS = [
  verb({
    name: 'disarm',
    summary: 'Disarms all alarms',
    /** Deactivates all active alarms and prints them. */
    async run(call) {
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
      return alarmView({ header, alarms });
    },
  }),
  verb({
    name: 'list',
    summary: 'Lists all alarms',
    async run(call) {
      if (call.args.length > 0) throw badArgs('alarm list command accepts no arguments');
      return alarmView(await call.send((api, options) => api.alarm(ALL_ALARMS, options)));
    },
  }),
];

export const MAINTENANCE_VERBS = [
  verb({
    name: 'defrag',
    summary: 'Defragments the storage of the etcd members with given endpoints',
    flags: CLUSTER_FLAGS,
    formats: FORMATS,
    async run(call) {
      const failed = await eachEndpoint(
        call,
        'defragment etcd member[%s]',
        async (endpoint, { api, options }) => {
          await api.defragment(options(call.signal));
          call.io.out(`Finished defragmenting etcd member[${endpoint}]\n`);
        },
      );
      if (failed !== undefined) throw new CommandFailure('', Exit.ERROR);
    },
  }),
  verb({
    name: 'move-leader',
    summary: 'Transfers leadership to another etcd cluster member.',
    usage: 'TRANSFEREE_MEMBER_ID',
    /** Asks the leader, which must be among the endpoints. */
    async run(call) {
      const text = onlyArg(call.args, 'move-leader command needs 1 argument');
      const targetId = parseHex(text, 'ParseUint', badArgs);
      for (const endpoint of call.globals.endpoints) {
        const { api, options } = await call.connect([endpoint]);
        const { leader, header } = await api.status(options(call.signal));
        if (header.memberId !== leader) continue;
        const result = await api.moveLeader({ targetId }, options(call.signal));
        const line = `Leadership transferred from ${idText(leader)} to ${idText(targetId)}\n`;
        return doneView(line, 'MoveLeaderResponse', result);
      }
      throw badArgs(`no leader endpoint given at [${call.globals.endpoints.join(' ')}]`);
    },
  }),
];

const DOWNGRADE_SUMMARIES = {
  validate: 'Validate downgrade capability before starting downgrade',
  enable: 'Start a downgrade action to cluster',
  cancel: 'Cancel the ongoing downgrade action to cluster',
};

export const DOWNGRADE_VERBS = (['validate', 'enable', 'cancel'] as const).map((action) =>
  verb({
    name: action,
    summary: DOWNGRADE_SUMMARIES[action],
    usage: action === 'cancel' ? '' : 'TARGET_VERSION',
    async run(call) {
      const [version = ''] = call.args;
      if (action !== 'cancel' && version === '') throw badArgs('TARGET_VERSION not provided');
      if (call.args.length > (action === 'cancel' ? 0 : 1)) throw badArgs('too many arguments');
      const result = await call.send((api, options) => api.downgrade({ action, version }, options));
      const line = `Downgrade ${action} success, cluster version ${result.version}\n`;
      return doneView(line, 'DowngradeResponse', result);
    },
  }),
);
