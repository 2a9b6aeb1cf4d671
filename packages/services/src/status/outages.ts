/** Reads from a service's events what its present instances cannot tell. All lists of events have the newest first. */
import type { RegistryEvent, ServiceSummary } from '@muster/contract';

/** Whether the events of a service can change or explain its state. */
export function needsEvents({ serving, running, remote, status }: ServiceSummary): boolean {
  const isWorking = serving || running || remote?.serving;
  return Boolean(!isWorking || status.down || status.starting);
}

/** Finds the event with which an instance went `down`, unless an instance has come up or left in order since, or an operator has stepped in. */
export function findCrash(events: readonly RegistryEvent[]): RegistryEvent | undefined {
  let crash: RegistryEvent | undefined;
  const starting = new Set<string | undefined>();
  for (const event of [...events].reverse()) {
    const { type, instance, to: status = 'up' } = event;
    if (type === 'override' && instance === crash?.instance) crash = undefined;
    // A short job succeeds before it is `up`.
    if (type === 'deregistered' && starting.has(instance)) crash = undefined;
    if (type !== 'registered' && type !== 'status') continue;

    if (status === 'starting') starting.add(instance);
    if (status === 'up' || status === 'down') {
      starting.delete(instance);
      crash = status === 'down' ? event : undefined;
    }
  }
  return crash;
}

function endsServing({ type, to = '' }: RegistryEvent): boolean {
  if (type === 'health') return to === 'critical';
  if (type === 'status') return to !== 'up';
  if (type === 'override') return /status=(?!up)|weight=0(?![.\d])/.test(to);
  return type === 'expired' || type === 'deregistered';
}

/**
 * Finds the event with which the last instance stopped serving, in the events of a service that has none. An
 * instance that fell sick and expired later counts from when it fell sick.
 */
export function findOutageStart(events: readonly RegistryEvent[]): RegistryEvent | undefined {
  const starts = [...Map.groupBy(events, ({ instance = '' }) => instance).values()].flatMap((own) => {
    const served = own.findIndex((event) => !endsServing(event));
    return (served < 0 ? own.at(-1) : own[served - 1]) ?? [];
  });
  return events.find((event) => starts.includes(event));
}
