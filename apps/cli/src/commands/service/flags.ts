/** The flags of the commands for services. The definitions offer them, and the code takes its types from them. */
import { INSTANCE_FILTERS, NAME_FIELDS, REGISTRATION_FIELDS } from '@muster/services';
import { createFieldFlags } from '../../flags/field-flags.ts';
import { bool, duration, int, string, strings } from '../../flags/flag.ts';
import { LANE_FIELD } from '../../flags/lane.ts';

export const SERVICE_FLAGS = createFieldFlags({ namespace: NAME_FIELDS.namespace });
export const LOOKUP_FLAGS = {
  ...SERVICE_FLAGS,
  ...createFieldFlags(INSTANCE_FILTERS, { hasVariables: false }),
};
export const INSTANCE_FLAGS = {
  ...SERVICE_FLAGS,
  ...createFieldFlags({
    lane: { ...LANE_FIELD, help: 'Looks in this lane, and not at the ordinary instances.' },
  }),
};
export const DEREGISTER_FLAGS = {
  ...INSTANCE_FLAGS,
  force: bool('Ends the calls to an instance that is not listed, even if no caller reports any'),
};
export const DRAIN_FLAGS = {
  ...INSTANCE_FLAGS,
  reason: string('Why, for the event'),
  timeout: duration('The longest wait for callers to leave the instance, or 0 for no wait', '10s'),
  undo: bool('stop draining the instance'),
};

export const EVENTS_FLAGS = {
  ...SERVICE_FLAGS,
  service: string('Only this service'),
  instance: string('Only the instances with this id'),
  type: strings('Only these types, such as override,expired or secret,access'),
  'by-operator': bool('print only what operators have changed'),
  since: string('Only this last period, such as 1h, or from this time on, such as 2026-12-31T20:00:00Z'),
  limit: int('The most past events to print', 100),
  follow: bool('go on printing events as they happen'),
};

export const TRAFFIC_FLAGS = {
  ...SERVICE_FLAGS,
  by: string('What a row stands for: service, version, instance, zone, caller or operation', 'version'),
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
  deadline: string('How much longer a step may wait before the version is rolled back', '10m'),
  accept: strings(
    "The operations that are meant to answer differently or more slowly, such as 'GET /orders/{id}'",
  ),
};
export const END_FLAGS = { ...SERVICE_FLAGS, reason: string('Why, for the event') };

export const REGISTER_FLAGS = createFieldFlags({ ...REGISTRATION_FIELDS, lane: LANE_FIELD });
