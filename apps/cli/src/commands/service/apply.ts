/** `service apply` makes the permanent instances and the rules of a namespace what a file declares. */
import { isDeepStrictEqual } from 'node:util';
import type { Instance, Rules } from '@muster/contract';
import { deregisterInstance, getRules, listInstances, putInstance, putRules } from '@muster/sdk/admin';
import { isServing, NO_PROBER_WARNING, NO_VERDICT, type ParsedRegistration } from '@muster/services';
import type { RegistryClient } from '../../client/registry.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { listView } from '../../print/printer.ts';
import { badArgs, CommandFailure, errorText, onlyArg } from '../../process/failure.ts';
import { readInput } from '../../process/input-file.ts';
import { inParallel } from '../../process/parallel.ts';
import { pause } from '../../process/pause.ts';
import { type Declarations, parseDeclarations } from './declarations.ts';
import type { APPLY_FLAGS } from './flags.ts';
import { readAllInstances } from './list.ts';
import { openRegistry } from './scope.ts';

type ApplyCall = VerbCall<typeof APPLY_FLAGS>;

/** What happens to one instance, or to a service's rules. An instance that the file does not have is `surplus`. */
type Step = {
  readonly name: { readonly service: string; readonly id: string };
  readonly registration?: ParsedRegistration;
  readonly rules?: Rules;
  readonly surplus?: Instance;
  /** The revision of the instance before the write. */
  readonly modRevision?: number | undefined;
  /** The registry's reason why the instance may get no calls. */
  warning?: string | undefined;
  result: 'not applied' | 'created' | 'changed' | 'unchanged' | 'removed' | 'not in the file';
  /** What the store has after the write. */
  stored?: Instance | undefined;
};

const CALLS_AT_A_TIME = 16;
/** The first verdicts are awaited for a little longer than a probe's default timeout. */
const VERDICT_WAIT_MS = 3000;
const VERDICT_POLL_MS = 100;

export const serviceApply: RunVerb<typeof APPLY_FLAGS> = async (call) => {
  const file = onlyArg(
    call.args,
    'service apply command needs a file as its argument, or - for standard input',
  );
  if (call.flags.all && !call.flags.prune) throw badArgs('--all needs --prune');
  const { text, name } = await readInput(file, call.io);
  const declarations = parseDeclarations(text, name, call.flags.service);
  if (call.flags.all && declarations.services.size === 0 && declarations.rules.size > 0)
    throw badArgs('the file has only rules, so --all would remove all permanent instances');
  const registry = await openRegistry(call);
  const steps = await plan(registry, declarations, call.flags.all);
  const declared = steps.filter((step) => step.registration);
  try {
    // Rules come first, so that a new version never gets more than its share.
    await each(steps, (step) => replaceRules(registry, step));
    await each(declared, (step) => register(registry, step));
    // Removals come last, so that a service whose instances are replaced is never empty.
    await readBack(registry, declared, call.signal);
    if (call.flags.prune) await prune(registry, steps);
  } finally {
    await report(call, steps);
  }
};

const collectServices = (steps: readonly Step[]) => new Set(steps.map(({ name }) => name.service));
const formatName = ({ service, id }: Step['name']) => `${service}/${id}`;

/** Reads the instances of the services, by the results of `formatName`. */
async function readInstances(
  registry: RegistryClient,
  services: Iterable<string>,
): Promise<Map<string, Instance>> {
  const instances = new Map<string, Instance>();
  for (const service of services)
    for (const instance of (await registry.send(listInstances({ service }))).body.instances)
      instances.set(formatName(instance), instance);
  return instances;
}

async function plan(
  registry: RegistryClient,
  { services: declarations, rules: routed }: Declarations,
  isForAllServices: boolean,
): Promise<Step[]> {
  const present = await readInstances(registry, declarations.keys());
  const steps: Step[] = [];
  for (const [service, rules] of routed)
    steps.push({ name: { service, id: '(rules)' }, rules, result: 'not applied' });
  for (const [service, instances] of declarations)
    for (const [id, registration] of instances) {
      const { modRevision } = present.get(formatName({ service, id })) ?? {};
      steps.push({ name: { service, id }, registration, modRevision, result: 'not applied' });
    }
  for (const surplus of isForAllServices ? await readAllInstances(registry) : present.values()) {
    const { service, id, permanent, origin } = surplus;
    if (permanent && !origin && !declarations.get(service)?.has(id))
      steps.push({ name: { service, id }, surplus, result: 'not in the file' });
  }
  return steps;
}

/** Starts no more work after a failure, and throws that once the running work has ended. */
async function each(steps: readonly Step[], work: (step: Step) => Promise<void>): Promise<void> {
  let next = 0;
  let failure: CommandFailure | undefined;
  await inParallel(CALLS_AT_A_TIME, async () => {
    for (let step = steps[next++]; step && !failure; step = steps[next++]) {
      const name = formatName(step.name);
      await work(step).catch((error) => {
        failure ??= new CommandFailure(`${name}: ${errorText(error)}`);
      });
    }
  });
  if (failure) throw failure;
}

async function replaceRules(registry: RegistryClient, step: Step): Promise<void> {
  const { name, rules } = step;
  if (!rules) return;
  const { body: before } = await registry.send(getRules(name));
  const { body: after } = await registry.send(putRules(name, rules));
  step.result = JSON.stringify(before) === JSON.stringify(after) ? 'unchanged' : 'changed';
}

async function register(registry: RegistryClient, step: Step): Promise<void> {
  const { status, body } = await registry.send(
    putInstance(step.name, (step.registration as ParsedRegistration).put),
  );
  // A write is the store's latest change. That tells it from a verdict that the prober has written since the plan.
  const isWritten = body.modRevision === body.revision && body.modRevision !== step.modRevision;
  step.result = status === 201 ? 'created' : isWritten ? 'changed' : 'unchanged';
  step.warning = body.warning;
}

const getsCalls = (instance: Instance | undefined): boolean => instance !== undefined && isServing(instance);

/** Keeps the working instances of a service whose declared ones get no calls because of their checks, and then throws. */
async function prune(registry: RegistryClient, steps: readonly Step[]): Promise<void> {
  const working = collectServices(steps.filter(({ stored }) => getsCalls(stored)));
  const failing = collectServices(
    steps.filter(
      ({ stored }) =>
        stored?.check &&
        !working.has(stored.service) &&
        (stored.status === 'starting' || stored.health === 'critical'),
    ),
  );
  const isKept = ({ name, surplus }: Step) => failing.has(name.service) && getsCalls(surplus);
  await each(
    steps.filter((step) => !isKept(step)),
    (step) => remove(registry, step),
  );
  const kept = [...collectServices(steps.filter(isKept))].join(', ');
  if (kept !== '')
    throw new CommandFailure(
      `${kept}: no instance of the file has passed its check, so the working ones stay. Apply again when one passes, or remove them with service deregister`,
    );
}

async function remove(registry: RegistryClient, step: Step): Promise<void> {
  if (!step.surplus) return;
  // The lease 0 keeps an instance safe that has registered itself under this id meanwhile.
  await registry.send(deregisterInstance(step.name, '0'));
  step.result = 'removed';
}

/** Reads what was stored, and waits a little for first verdicts. */
async function readBack(
  registry: RegistryClient,
  steps: readonly Step[],
  signal: AbortSignal,
): Promise<void> {
  let waiting = steps;
  const isProbed = steps.every(({ warning }) => warning !== NO_PROBER_WARNING);
  const deadlineMs = isProbed ? performance.now() + VERDICT_WAIT_MS : 0;
  for (;;) {
    const stored = await readInstances(registry, collectServices(waiting));
    for (const step of waiting) step.stored = stored.get(formatName(step.name));
    waiting = waiting.filter((step) => isDeepStrictEqual(step.stored?.verdict, NO_VERDICT));
    if (waiting.length === 0 || performance.now() >= deadlineMs || signal.aborted) return;
    await pause(VERDICT_POLL_MS, signal);
  }
}

async function report(call: ApplyCall, steps: readonly Step[]): Promise<void> {
  const rows = steps.map(({ name, result, stored }) => [
    name.service,
    name.id,
    result,
    stored?.verdict ? `${stored.verdict.health}: ${stored.verdict.reason}` : '',
  ]);
  const json = () =>
    steps.map(({ name: { service, id }, result, stored }) => ({
      service,
      id,
      result,
      verdict: stored?.verdict,
    }));
  await call.printer.print(listView(['SERVICE', 'INSTANCE', 'RESULT', 'CHECK'], rows, json));
  if (!call.flags.prune && steps.some((step) => step.surplus))
    call.io.err('The instances that are not in the file stay registered. --prune removes them.\n');
  for (const { name, stored } of steps) {
    const status = stored?.override?.status ?? 'up';
    if (status !== 'up')
      call.io.err(
        `Warning: an operator has set ${formatName(name)} to ${status}. service drain --undo clears that.\n`,
      );
  }
  // A loopback address draws a warning only when its instance is new.
  const warned = steps.filter(({ result, warning }) => result === 'created' || warning === NO_PROBER_WARNING);
  for (const warning of new Set(warned.flatMap(({ warning }) => warning ?? [])))
    call.io.err(`Warning: ${warning}\n`);
}
