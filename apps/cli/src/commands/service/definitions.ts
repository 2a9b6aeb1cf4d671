import { INSTANCE_FILTERS, NAME_FIELDS, REGISTRATION_FIELDS } from '@muster/contract';
import { createFieldFlags } from '../../flags/field-flags.ts';
import { bool, duration, int, string, strings } from '../../flags/flag.ts';
import { LANE_FIELD } from '../../flags/lane.ts';
import { type Group, verb } from '../../parser/command.ts';

const SERVICE_FLAGS = createFieldFlags({ namespace: NAME_FIELDS.namespace });
export const LOOKUP_FLAGS = {
  ...SERVICE_FLAGS,
  ...createFieldFlags(INSTANCE_FILTERS, { hasVariables: false }),
};
const INSTANCE_FLAGS = {
  ...SERVICE_FLAGS,
  ...createFieldFlags({
    lane: { ...LANE_FIELD, help: 'Looks in this lane, and not at the ordinary instances.' },
  }),
};
export const DRAIN_FLAGS = {
  ...INSTANCE_FLAGS,
  reason: string('Why, for the event'),
  timeout: duration('The longest wait for callers to see the drain, or 0 for no wait', '10s'),
  undo: bool('stop draining the instance'),
};

export const EVENTS_FLAGS = {
  ...SERVICE_FLAGS,
  service: string('Only this service'),
  instance: string('Only the instances with this id'),
  type: strings('Only these types, such as override,expired'),
  since: string('Only this last period, such as 1h, or from this time on, such as 2026-12-31T20:00:00Z'),
  limit: int('The most past events to print', 100),
  follow: bool('go on printing events as they happen'),
};

export const TRAFFIC_FLAGS = {
  ...SERVICE_FLAGS,
  by: string('What a row stands for: service, version, instance, zone or caller', 'version'),
  window: string('How far to look back', '5m'),
};

export const APPLY_FLAGS = {
  ...SERVICE_FLAGS,
  service: string('The service that a file with routes at its top is for'),
  prune: bool("remove the permanent instances of the file's services that the file does not have"),
  all: bool('with --prune, also remove those of all other services in the namespace'),
};

export const EXPLAIN_FLAGS = {
  ...SERVICE_FLAGS,
  zone: string('Zone of the caller, as in connect({ zone })'),
};

export const WAIT_FLAGS = {
  ...SERVICE_FLAGS,
  wait: bool('show the progress until the rollout has ended, and exit with status 6 if it was rolled back'),
};
export const START_FLAGS = {
  ...WAIT_FLAGS,
  steps: strings('The rising shares of the calls in per cent, after which the version gets all', [
    '5',
    '25',
    '50',
  ]),
  every: string('The least time that a step lasts', '1m'),
};
export const END_FLAGS = { ...SERVICE_FLAGS, reason: string('Why, for the event') };

const FORMATS = ['simple', 'json', 'table'] as const;

export const EVENTS = verb({
  name: 'events',
  summary: 'Prints what has happened to services and configurations, when, and who did it',
  usage: '[service] [options]',
  flags: EVENTS_FLAGS,
  formats: FORMATS,
  run: async (call) => (await import('./reports.ts')).printEvents(call),
});

const defineEnd = (name: string, state: 'promoted' | 'rolled-back', summary: string) =>
  verb({
    name,
    summary,
    usage: '<service> [options]',
    flags: END_FLAGS,
    formats: ['simple', 'json'],
    run: async (call) => (await import('./rollout.ts')).endRollout(call, name, state),
  });

export const ROLLOUT: Group = {
  name: 'rollout',
  summary: 'Canary releases that roll themselves back',
  children: [
    defineEnd('promote', 'promoted', 'Gives the new version all calls now'),
    defineEnd('rollback', 'rolled-back', 'Takes all calls from the new version now'),
    verb({
      name: 'start',
      summary: "Moves a service's calls to a version in steps, and back if that does worse",
      usage: '<service> <version> [options]',
      flags: START_FLAGS,
      formats: ['simple', 'json'],
      run: async (call) => (await import('./rollout.ts')).beginRollout(call),
    }),
    verb({
      name: 'status',
      summary: "Prints the state of a service's latest rollout, with the figures",
      usage: '<service> [options]',
      flags: WAIT_FLAGS,
      formats: ['simple', 'json'],
      run: async (call) => (await import('./rollout.ts')).showRollout(call),
    }),
  ],
};

export const LANE: Group = {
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

export const SERVICE: Group = {
  name: 'service',
  summary: 'Services registered with Muster',
  children: [
    verb({
      name: 'apply',
      summary: 'Writes the permanent instances and the traffic rules that a file declares',
      usage: '<file> [options]',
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
      usage: '<service> <instance>',
      flags: INSTANCE_FLAGS,
      run: async (call) => (await import('./register.ts')).serviceDeregister(call),
    }),
    verb({
      name: 'drain',
      summary: 'Marks an instance as draining, and waits until its callers have seen that',
      usage: '<service> <instance>',
      flags: DRAIN_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./register.ts')).serviceDrain(call),
    }),
    verb({
      name: 'explain',
      summary: 'Says which instances get calls by name, which do not, and why',
      usage: '<service> [options]',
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
      flags: LOOKUP_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./service.ts')).serviceList(call),
    }),
    verb({
      name: 'pick',
      summary: 'Prints the address of an instance that can be called, chosen by weight',
      usage: '<service>',
      flags: LOOKUP_FLAGS,
      formats: ['simple', 'json'],
      run: async (call) => (await import('./service.ts')).servicePick(call),
    }),
    verb({
      name: 'register',
      summary: 'Registers an instance until this command is stopped',
      usage: '<service> (--url <url> | --address <host> --port <port>) [options]',
      description:
        'Prints the id of the instance once it is registered. Ctrl-C deregisters it; when this command is killed, ' +
        'the instance expires after --ttl. With --permanent the command ends at once, and the instance stays.',
      flags: createFieldFlags({ ...REGISTRATION_FIELDS, lane: LANE_FIELD }),
      formats: ['simple'],
      run: async (call) => (await import('./register.ts')).serviceRegister(call),
    }),
    verb({
      name: 'rules',
      summary: 'Prints the traffic rules of a service. With -w json, apply takes the output',
      usage: '<service>',
      flags: SERVICE_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./routing.ts')).showRules(call),
    }),
    verb({
      name: 'show',
      summary: 'Lists the instances of a service',
      usage: '<service>',
      flags: { ...LOOKUP_FLAGS, ...INSTANCE_FLAGS },
      formats: FORMATS,
      run: async (call) => (await import('./service.ts')).serviceShow(call),
    }),
    verb({
      name: 'traffic',
      summary: 'Counts the recent calls to a service or to all, with their errors and latency',
      usage: '[service] [options]',
      flags: TRAFFIC_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./reports.ts')).serviceTraffic(call),
    }),
    verb({
      name: 'watch',
      summary: 'Prints each change of the instances of a service',
      usage: '<service>',
      flags: LOOKUP_FLAGS,
      formats: ['simple', 'json'],
      run: async (call) => (await import('./service.ts')).serviceWatch(call),
    }),
  ],
};
