/** The commands that change one instance. */
import { randomBytes } from 'node:crypto';
import { printable } from '@muster/base';
import { CALLER_RETURN_MS } from '@muster/contract';
import {
  type ApiRequest,
  clearOverride,
  deregisterInstance,
  forceDeregisterInstance,
  getTraffic,
  overrideInstance,
} from '@muster/sdk/admin';
import {
  computeLingerMs,
  type DrainReport,
  pollObservers,
  type RegisterOptions,
} from '@muster/sdk/core-client';
import {
  checkValues,
  explainStillCalled,
  FieldError,
  NAME_FIELDS,
  parseRegistration,
  REASON,
  REGISTRATION_FIELDS,
  readVariables,
} from '@muster/services';
import { isRefusedWith, type RegistryClient } from '../../client/registry.ts';
import { readFieldFlags } from '../../flags/field-flags.ts';
import type { Flags } from '../../flags/flag.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { badArgs, CommandFailure } from '../../process/failure.ts';
import { aborted, pause } from '../../process/pause.ts';
import type { DEREGISTER_FLAGS, DRAIN_FLAGS } from './flags.ts';
import { describeNamespace, openRegistry, readLane } from './scope.ts';
import { readServiceName } from './service.ts';

type InstanceName = { readonly service: string; readonly id: string; readonly lane: string | undefined };

const RETRY_MS = 250;
const CALLERS_SHOWN_MAX = 10;

/** Keeps an instance registered until stopped. The SDK registers it again if the lease or the key is lost. */
export const serviceRegister: RunVerb<Flags> = async (call) => {
  const options = readRegistration(call);
  const { name, id, lane } = options;
  const shown = `Instance ${id} of ${name}${lane ? ` in ${describeNamespace(call, lane)}` : ''}`;
  const registry = await openRegistry(call);
  const registration = await registry.limit((signal) => {
    const isPortOptional = true;
    let attempt: { readonly lastError: unknown } | undefined;
    return registry.client.services
      .register({ ...options, signal }, (begun) => void (attempt = begun), isPortOptional)
      .catch((error) => Promise.reject(attempt?.lastError ?? error));
  });
  call.io.out(`${shown} is registered\n`);
  if (options.permanent) return;
  let lastCause = '';
  registration.on('state', ({ state, cause }) => {
    lastCause = cause;
    if (state === 'lost') call.io.err(`${shown} was lost\n`);
    else if (state !== 'gone' && !call.signal.aborted) call.io.out(`${shown} is registered again\n`);
  });
  await aborted(call.signal);
  await registration.close();
  if (lastCause !== 'deregistered') throw new CommandFailure(`${shown} was ${lastCause}`);
  call.io.out(`${shown} is deregistered\n`);
};

function readRegistration(call: VerbCall): RegisterOptions {
  const name = readServiceName(call.args, 'register');
  const given = readFieldFlags(REGISTRATION_FIELDS, call.flags);
  const variables = readVariables(REGISTRATION_FIELDS, call.io.env, given, call.globals.endpoints);
  const {
    namespace: _,
    lane: __,
    id = randomBytes(8).toString('hex'),
    ...fields
  } = { ...variables, ...given };
  if ((fields.url ?? fields.address) === undefined)
    throw new FieldError('url', 'a value, or else address and port');
  const { put, ttlSeconds } = parseRegistration(fields);
  // A bare number counts seconds in a flag, and milliseconds in the SDK.
  const warmup = typeof put.warmup === 'number' ? `${put.warmup}s` : put.warmup;
  return { ...put, name, id, lane: readLane(call), ttl: `${ttlSeconds}s`, warmup } as RegisterOptions;
}

export const serviceDeregister: RunVerb<typeof DEREGISTER_FLAGS> = async (call) => {
  const name = readInstanceName(call, 'deregister');
  const registry = await openRegistry(call);
  const forced = forceDeregisterInstance(name);
  await registry.send(call.flags.force ? forced : deregisterInstance(name)).catch(async (error) => {
    if (!isRefusedWith(error, 'NOT_FOUND')) throw error;
    if (!(await wasCalled(registry, name))) throw describeMissing(call, name);
    await registry.send(forced);
  });
  call.io.out(`Instance ${name.id} of ${name.service} is deregistered\n`);
};

/** Whether callers have reported calls to an instance in the last minutes, and so may have kept it. Callers never keep an instance in a lane. */
async function wasCalled(registry: RegistryClient, { service, id, lane }: InstanceName): Promise<boolean> {
  if (lane) return false;

  // The permission for one instance does not cover the traffic of its service.
  const traffic = await registry.send(getTraffic({ service, by: 'instance' })).catch(() => undefined);
  return traffic?.body.rows.some((row) => row.instance === id) ?? false;
}

/** Sets an override that survives the instance's own writes, and waits until the callers have seen it. */
export const serviceDrain: RunVerb<typeof DRAIN_FLAGS> = async (call) => {
  const name = readInstanceName(call, 'drain');
  const { undo, reason } = call.flags;
  checkValues({ reason: REASON }, { reason });
  const registry = await openRegistry(call);
  const request = overrideInstance(name, { status: undo ? null : 'draining', ...(reason && { reason }) });
  if (undo) {
    await registry.send(request).catch((error) => {
      if (!isRefusedWith(error, 'NOT_FOUND')) throw error;
      // An override outlives its instance.
      return changeInstance(call, registry, name, clearOverride(name, 'status'));
    });
    return call.io.out(`Instance ${name.id} of ${name.service} is no longer drained\n`);
  }
  await changeInstance(call, registry, name, request);
  call.io.out(`Instance ${name.id} of ${name.service} is draining\n`);
  if (call.flags.timeout.ms > 0) await waitForCallers(call, registry, name);
};

/** Says on standard error for whom it waits. Throws a `CommandFailure` if the registry does not confirm in time that all known callers have left the instance. */
async function waitForCallers(
  { io, signal, flags: { timeout } }: VerbCall<typeof DRAIN_FLAGS>,
  { restClient }: RegistryClient,
  { service, id, lane }: InstanceName,
): Promise<void> {
  const sinceMs = performance.now();
  let shown = '';
  const showWait = (callers: readonly string[]) => {
    const text = printable(callers.join('; '));
    if (text !== '' && text !== shown) io.err(`Waiting for ${text}\n`);
    shown = text;
  };
  const getLeftMs = () => timeout.ms - (performance.now() - sinceMs);
  let answered: DrainReport | undefined;
  let allReportedAtMs = sinceMs;
  const explainCalls = ({ stillCalled }: DrainReport) =>
    lane ? undefined : explainStillCalled(stillCalled, id);
  const poll = () =>
    pollObservers(restClient, service, Math.max(1, getLeftMs()), signal, (latest) => {
      answered = latest;
      if (!latest.memberSilent) allReportedAtMs = performance.now();
      const calls = explainCalls(latest);
      showWait([
        ...listLateCallers(latest),
        ...(calls ? [`the calls to end: ${calls}`] : []),
        ...(latest.reconnecting || latest.memberSilent || latest.linger ? latest.unknown : []),
      ]);
    });
  let report = await poll();
  // An instance that shuts down gives up at a failed poll, but whoever drains by hand acts on this command's status.
  while ((report !== answered || explainCalls(report)) && getLeftMs() > 0 && !signal.aborted) {
    if (report !== answered) showWait([`the registry: ${report.unknown.at(-1)}`]);
    await pause(Math.min(RETRY_MS, getLeftMs()), signal);
    report = await poll();
  }
  if (report !== answered && !signal.aborted)
    throw new CommandFailure(
      `the drain holds, but the registry has not said who has seen it: ${report.unknown.at(-1)}. Run the command again`,
    );
  const silenceMs = performance.now() - allReportedAtMs;
  await pause(computeLingerMs(report, timeout.ms) - (performance.now() - sinceMs), signal);
  if (signal.aborted) return;
  for (const callers of report.unknown)
    io.err(`Warning: it is not known who else has seen the drain: ${printable(callers)}\n`);
  if (report.waiting > 0)
    throw new CommandFailure(
      `the drain holds, but after ${timeout.ms / 1000} s these callers have not seen it: ${listLateCallers(report).join('; ')}. ` +
        'Run the command again to wait longer, or raise --timeout',
    );
  const calls = explainCalls(report);
  if (calls)
    throw new CommandFailure(
      `the drain holds, but is not finished: ${calls}. Stopping it now would fail those calls. Run the command again to wait longer`,
    );
  if (mayBeMoving(report, silenceMs))
    throw new CommandFailure(
      `the drain holds, but callers that are moving to another server may not have seen it: ${printable(report.unknown.join('; '))}. ` +
        `Run the command again with a --timeout of more than ${CALLER_RETURN_MS / 1000}s`,
    );
  if (report.seen > 0) io.err(`Callers that have seen the drain: ${report.seen}\n`);
}

/** Whether callers may be between two servers. A server that stays down is no obstacle, because its callers report to another within `CALLER_RETURN_MS`. */
function mayBeMoving(
  { reconnecting = false, memberSilent = false }: DrainReport,
  silenceMs: number,
): boolean {
  return reconnecting || (memberSilent && silenceMs < CALLER_RETURN_MS);
}

function listLateCallers({ observers, waiting }: DrainReport): string[] {
  const late = observers.filter(({ seen }) => !seen).slice(0, CALLERS_SHOWN_MAX);
  const names = late.map(({ client, address }) => `${client} at ${address}`);
  return waiting > names.length ? [...names, `${waiting - names.length} more`] : names;
}

function readInstanceName(call: VerbCall, verb: string): InstanceName {
  const [service, id] = call.args;
  if (!service || !id || call.args.length !== 2)
    throw badArgs(`service ${verb} command needs a service and an instance as its arguments`);
  checkValues(NAME_FIELDS, { name: service, id });
  return { service, id, lane: readLane(call) };
}

async function changeInstance(
  call: VerbCall,
  registry: RegistryClient,
  name: InstanceName,
  request: ApiRequest,
): Promise<void> {
  await registry.send(request).catch((error) => {
    if (!isRefusedWith(error, 'NOT_FOUND')) throw error;
    throw describeMissing(call, name);
  });
}

const describeMissing = (call: VerbCall, { service, id, lane }: InstanceName) =>
  new CommandFailure(`no instance ${id} of service ${service} in ${describeNamespace(call, lane)}`);
