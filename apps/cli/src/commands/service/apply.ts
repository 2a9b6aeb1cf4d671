/** `service apply` makes the permanent instances and the rules of a namespace what a file declares. */
import { isLoopback, isServing, KvError, NO_VERDICT, type Registration, type Rules } from '@muster/contract';
import { type InstanceId, instanceKey, loopbackWarning } from '@muster/registry';
import type { Call, Run } from '../../parser/command.ts';
import { listView } from '../../print/printer.ts';
import { badArgs, errorText, Failure, onlyArg } from '../../process/failure.ts';
import { inParallel } from '../../process/parallel.ts';
import { pause } from '../../process/pause.ts';
import { readInput } from '../../process/yaml-file.ts';
import { type Declarations, parseDeclarations } from './declarations.ts';
import type { APPLY_FLAGS } from './definitions.ts';
import { decodeInstanceDocument, type InstanceDocument } from './documents.ts';
import { write } from './register.ts';
import { read, readNamespace, warnWithoutProber } from './service.ts';
import { withRegistry } from './with-registry.ts';

type ApplyCall = Call<typeof APPLY_FLAGS>;

/** What happens to one instance, or to a service's rules. An instance that the file does not have is `surplus`. */
type Step = {
  readonly name: InstanceId;
  readonly registration?: Registration;
  readonly rules?: Rules;
  readonly surplus?: InstanceDocument;
  result: 'not applied' | 'created' | 'changed' | 'unchanged' | 'removed' | 'not in the file';
  /** What the store has after the write. */
  stored?: InstanceDocument | undefined;
};

const CALLS_AT_A_TIME = 16;
/** The first verdicts are awaited for a little longer than a probe's default timeout. */
const VERDICT_WAIT_MS = 3000;
const VERDICT_POLL_MS = 100;

export const serviceApply: Run<typeof APPLY_FLAGS> = async (call) => {
  const file = onlyArg(
    call.args,
    'service apply command needs a file as its argument, or - for standard input',
  );
  if (call.flags.all && !call.flags.prune) throw badArgs('--all needs --prune');
  const { text, name } = await readInput(file, call.io);
  const declarations = parseDeclarations(text, name, call.flags.service);
  if (call.flags.all && declarations.services.size === 0 && declarations.rules.size > 0)
    throw badArgs('the file has only rules, so --all would remove all permanent instances');
  // Each `connect` and `send` would otherwise connect and log in anew.
  const client = await call.connect();
  const send: ApplyCall['send'] = (one) => one(client.api, client.options(call.signal));
  await apply({ ...call, connect: async () => client, send }, declarations);
};

async function apply(call: ApplyCall, declarations: Declarations): Promise<void> {
  const steps = await plan(call, declarations);
  const declared = steps.filter((step) => step.registration);
  try {
    // Rules come first, so that a new version never gets more than its share.
    await each(steps, (step) => putRules(call, step));
    await each(declared, (step) => register(call, step));
    // Removals come last, so that a service whose instances are replaced is never empty.
    await readBack(call, declared);
    if (call.flags.prune) await prune(call, steps);
  } finally {
    await report(call, steps);
  }
}

async function plan(
  call: ApplyCall,
  { services: declarations, rules: routed }: Declarations,
): Promise<Step[]> {
  const ns = readNamespace(call);
  const steps: Step[] = [];
  for (const [service, rules] of routed)
    steps.push({ name: { ns, service, id: '(rules)' }, rules, result: 'not applied' });
  for (const [service, instances] of declarations)
    for (const [id, registration] of instances)
      steps.push({ name: { ns, service, id }, registration, result: 'not applied' });
  for (const service of call.flags.all ? [''] : declarations.keys()) {
    for (const surplus of (await read(call, service)).instances) {
      if (!surplus.permanent || surplus.origin || declarations.get(surplus.service)?.has(surplus.id))
        continue;
      steps.push({
        name: { ns, service: surplus.service, id: surplus.id },
        surplus,
        result: 'not in the file',
      });
    }
  }
  return steps;
}

/** Starts no more work after a failure, and throws that once the running work has ended. */
async function each(steps: readonly Step[], work: (step: Step) => Promise<void>): Promise<void> {
  let next = 0;
  let failure: Failure | undefined;
  await inParallel(CALLS_AT_A_TIME, async () => {
    for (let step = steps[next++]; step && !failure; step = steps[next++]) {
      const { service, id } = step.name;
      await work(step).catch((error) => {
        const { code, detail } = KvError.from(error);
        const why = (code === 'PERMISSION_DENIED' && detail) || errorText(error);
        failure ??= new Failure(`${service}/${id}: ${why}`);
      });
    }
  });
  if (failure) throw failure;
}

async function putRules(call: ApplyCall, step: Step): Promise<void> {
  const { name, rules } = step;
  if (!rules) return;
  const { isChanged } = await withRegistry(call, await call.connect(), (registry, options) =>
    registry.rules.put(name, rules, options),
  );
  step.result = isChanged ? 'changed' : 'unchanged';
}

async function register(call: ApplyCall, step: Step): Promise<void> {
  const { created, written } = await write(call, await call.connect(), step.name, (registry, options) =>
    registry.register(step.name, (step.registration as Registration).put, options),
  );
  step.result = created ? 'created' : written ? 'changed' : 'unchanged';
}

const getsCalls = (one: InstanceDocument | undefined): boolean => one !== undefined && isServing(one);

/** Keeps the working instances of a service whose declared ones get no calls because of their checks, and then throws. */
async function prune(call: ApplyCall, steps: readonly Step[]): Promise<void> {
  const collectServices = (some: readonly Step[]) => new Set(some.map(({ name }) => name.service));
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
    (step) => remove(call, step),
  );
  const kept = [...collectServices(steps.filter(isKept))].join(', ');
  if (kept !== '')
    throw new Failure(
      `${kept}: no instance of the file has passed its check, so the working ones stay. Apply again when one passes, or remove them with service deregister`,
    );
}

async function remove(call: ApplyCall, step: Step): Promise<void> {
  if (!step.surplus) return;
  // The lease 0 keeps an instance safe that has registered itself under this id meanwhile.
  await write(call, await call.connect(), step.name, (registry, options) =>
    registry.deregister(step.name, 0n, options),
  );
  step.result = 'removed';
}

/** Reads what was stored, and waits a little for first verdicts. */
async function readBack(call: ApplyCall, steps: readonly Step[]): Promise<void> {
  let waiting = steps;
  const isProbed = steps.some((step) => step.registration?.put.check) && !(await warnWithoutProber(call));
  const deadlineMs = isProbed ? performance.now() + VERDICT_WAIT_MS : 0;
  for (;;) {
    await each(waiting, async (step) => {
      const [kv] = (await call.send((api, options) => api.range({ key: instanceKey(step.name) }, options)))
        .kvs;
      step.stored = kv && decodeInstanceDocument(kv, step.name.ns);
    });
    waiting = waiting.filter((step) => step.stored?.verdict === NO_VERDICT);
    if (waiting.length === 0 || performance.now() >= deadlineMs || call.signal.aborted) return;
    await pause(VERDICT_POLL_MS, call.signal);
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
        `Warning: an operator has set ${name.service}/${name.id} to ${status}. service drain --undo clears that.\n`,
      );
  }
  const put = steps.find(({ result, registration }) => result === 'created' && isLocal(registration))
    ?.registration?.put;
  const warning = put && (await call.send((api, options) => loopbackWarning(api, put, options)));
  if (warning) call.io.err(`Warning: ${warning}\n`);
}

const isLocal = (registration: Registration | undefined): boolean =>
  isLoopback(registration?.put.url ?? registration?.put.address ?? '');
