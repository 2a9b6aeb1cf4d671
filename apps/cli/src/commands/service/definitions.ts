import { type VerbGroup, verb } from '../../parser/command.ts';
import {
  APPLY_FLAGS,
  DEREGISTER_FLAGS,
  DRAIN_FLAGS,
  END_FLAGS,
  EVENTS_FLAGS,
  EXPLAIN_FLAGS,
  INSTANCE_FLAGS,
  LOOKUP_FLAGS,
  REGISTER_FLAGS,
  SERVICE_FLAGS,
  START_FLAGS,
  TRAFFIC_FLAGS,
  WAIT_FLAGS,
} from './flags.ts';

const FORMATS = ['simple', 'json', 'table'] as const;

export const EVENTS = verb({
  name: 'events',
  summary: 'Prints what has happened to services and configurations, when, and who did it',
  usage: '[SERVICE]',
  flags: EVENTS_FLAGS,
  formats: FORMATS,
  run: async (call) => (await import('./reports.ts')).printEvents(call),
});

const defineEnd = (name: string, state: 'promoted' | 'rolled-back', summary: string) =>
  verb({
    name,
    summary,
    usage: 'SERVICE',
    flags: END_FLAGS,
    formats: ['simple', 'json'],
    run: async (call) => (await import('./rollout.ts')).endRollout(call, name, state),
  });

export const ROLLOUT: VerbGroup = {
  name: 'rollout',
  summary: 'Canary releases that roll themselves back',
  children: [
    defineEnd('promote', 'promoted', 'Gives the new version all calls now'),
    defineEnd('rollback', 'rolled-back', 'Takes all calls from the new version now'),
    verb({
      name: 'start',
      summary: "Moves a service's calls to a version in steps, and back if that does worse",
      usage: 'SERVICE VERSION',
      flags: START_FLAGS,
      formats: ['simple', 'json'],
      run: async (call) => (await import('./rollout.ts')).beginRollout(call),
    }),
    verb({
      name: 'status',
      summary: "Prints the state of a service's latest rollout, with the figures",
      usage: 'SERVICE',
      flags: WAIT_FLAGS,
      formats: ['simple', 'json'],
      run: async (call) => (await import('./rollout.ts')).showRollout(call),
    }),
  ],
};

export const LANE: VerbGroup = {
  name: 'lane',
  summary: 'Lanes, in which developers run their own copies of services',
  children: [
    verb({
      name: 'allow',
      summary: 'Allows lanes in a namespace',
      flags: SERVICE_FLAGS,
      formats: ['simple'],
      run: async (call) => (await import('./routing.ts')).allowLanes(call, true),
    }),
    verb({
      name: 'forbid',
      summary: 'Turns the lanes of a namespace off, so that no call reaches their instances',
      flags: SERVICE_FLAGS,
      formats: ['simple'],
      run: async (call) => (await import('./routing.ts')).allowLanes(call, false),
    }),
    verb({
      name: 'list',
      summary: 'Lists the instances in all lanes',
      flags: SERVICE_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./routing.ts')).showLanes(call),
    }),
  ],
};

export const SERVICE: VerbGroup = {
  name: 'service',
  summary: 'Services registered with Muster',
  children: [
    verb({
      name: 'apply',
      summary: 'Writes the permanent instances and the traffic rules that a file declares',
      usage: 'FILE',
      description:
        'The file is YAML or JSON, and - reads standard input. For example: ' +
        '{services: {redis: {main: {address: 10.0.0.5, port: 6379, check: {tcp: true}}}}, ' +
        'rules: {orders: {routes: [{to: [{weight: 95}, {version: 2.4.0, weight: 5}]}]}}}. ' +
        'Nothing is written unless the whole file is valid, and only what differs is written.',
      flags: APPLY_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./apply.ts')).serviceApply(call),
    }),
    verb({
      name: 'deregister',
      summary: 'Removes an instance, no matter who registered it',
      usage: 'SERVICE INSTANCE',
      flags: DEREGISTER_FLAGS,
      run: async (call) => (await import('./register.ts')).serviceDeregister(call),
    }),
    verb({
      name: 'drain',
      summary: 'Marks an instance as draining, and waits until its callers have left it',
      usage: 'SERVICE INSTANCE',
      flags: DRAIN_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./register.ts')).serviceDrain(call),
    }),
    verb({
      name: 'explain',
      summary: 'Says which instances get calls by name, which do not, and why',
      usage: 'SERVICE',
      description:
        'This shows what a client knows before its first call. A running program also knows which instances ' +
        'fail or are slow for it, and where its last call went. Call explain() on its service view to see that.',
      flags: EXPLAIN_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./explain.ts')).serviceExplain(call),
    }),
    verb({
      name: 'list',
      summary: 'Lists the services and how many instances they have',
      usage: "['PREFIX*']",
      flags: LOOKUP_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./list.ts')).serviceList(call),
    }),
    verb({
      name: 'pick',
      summary: 'Prints the address of an instance that can be called, chosen by weight',
      usage: 'SERVICE',
      flags: LOOKUP_FLAGS,
      formats: ['simple', 'json'],
      run: async (call) => (await import('./service.ts')).servicePick(call),
    }),
    verb({
      name: 'register',
      summary: 'Registers an instance until this command is stopped',
      usage: 'SERVICE (--url URL | --address HOST --port PORT)',
      description:
        'Prints the id of the instance once it is registered. Ctrl-C deregisters it; when this command is killed, ' +
        'the instance expires after --ttl. With --permanent the command ends at once, and the instance stays.',
      flags: REGISTER_FLAGS,
      formats: ['simple'],
      run: async (call) => (await import('./register.ts')).serviceRegister(call),
    }),
    verb({
      name: 'rules',
      summary: 'Prints the traffic rules of a service. With -w json, apply takes the output',
      usage: 'SERVICE',
      flags: SERVICE_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./routing.ts')).showRules(call),
    }),
    verb({
      name: 'show',
      summary: 'Lists the instances of a service',
      usage: 'SERVICE',
      flags: { ...LOOKUP_FLAGS, ...INSTANCE_FLAGS },
      formats: FORMATS,
      run: async (call) => (await import('./service.ts')).serviceShow(call),
    }),
    verb({
      name: 'status',
      summary: 'Says how all services or the instances of one are doing, as the console does',
      usage: '[SERVICE]',
      flags: SERVICE_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./status.ts')).printStatus(call),
    }),
    verb({
      name: 'traffic',
      summary: 'Counts the recent calls to a service or to all, with their errors and latency',
      usage: '[SERVICE]',
      flags: TRAFFIC_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./reports.ts')).serviceTraffic(call),
    }),
    verb({
      name: 'watch',
      summary: 'Prints each change of the instances of a service, or of all services with a prefix',
      usage: "SERVICE|'PREFIX*'",
      flags: LOOKUP_FLAGS,
      formats: ['simple', 'json'],
      run: async (call) => (await import('./service.ts')).serviceWatch(call),
    }),
  ],
};
