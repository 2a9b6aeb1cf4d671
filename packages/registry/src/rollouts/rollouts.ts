/** Runs rollouts. Every server observes the reports of its own callers, and the elected server asks all servers and decides. */
import { onAbort, sleep } from '@muster/base';
import { type Instance, KvError, type Rollout, type RolloutPatch, type RolloutStart } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { decodeInstance, FieldError, type ServiceId, serviceSpan } from '@muster/services';
import { SCAN_LIMITS, type StoreContext, scan } from '@muster/store-access';
import type { Catalog } from '../catalog/catalog.ts';
import type { ServerSession } from '../election/session.ts';
import type { Inquiry } from '../evidence/inquiry.ts';
import type { RoutingTable } from '../routing/routing-table.ts';
import {
  explainRulesDenial,
  type RulesStore,
  type RulesWrite,
  refuseIfRunning,
  updateRules,
} from '../routing/rules.ts';
import type { RulesDocument } from '../routing/rules-document.ts';
import type { Precondition } from '../store/conditions.ts';
import { toQuestion } from './assessment.ts';
import { measureCapacity } from './capacity.ts';
import { planNextStep, planShare, planStart, planUnpin } from './plan.ts';
import { decide, type RolloutDecision } from './verdict.ts';

const EVALUATE_EVERY_MS = 1000;
/** Only every so many rounds read all instances of a service. */
const SCAN_EVERY_ROUNDS = 3;
const STATE_WORDS = { promoted: 'promoted', 'rolled-back': 'rolled back' } as const;

/** Rollouts ignore remote instances, because another cluster has rollouts of its own. */
const isLocal = ({ cluster }: Instance) => cluster === undefined;

type RolloutHost = {
  readonly context: StoreContext;
  readonly session: ServerSession;
  readonly catalog: Catalog;
  readonly table: RoutingTable;
  readonly rules: RulesStore;
  readonly inquiry: Inquiry;
};

export class CanaryRollouts {
  readonly #host: RolloutHost;
  readonly #instances = new WeakMap<Rollout, readonly Instance[]>();
  /** Whether a rollout is running, or a promoted version is pinned. */
  #hasWork = false;
  #isDriving = false;

  constructor(host: RolloutHost) {
    this.#host = host;
  }

  /** Follows the rollouts until the signal fires, and advances them while this server `isElected`. */
  drive(isElected: () => boolean, signal: AbortSignal): void {
    onAbort(signal, () => this.#host.inquiry.observations.close());
    this.#host.table.onChange = () => {
      this.#followRules();
      if (!this.#isDriving) void this.#runRounds(isElected, signal);
    };
  }

  /** Observes each running rollout from the first call of its present step on. */
  #followRules(): void {
    const { table, inquiry } = this.#host;
    const running = table.listRunningRollouts();
    for (const service of running) inquiry.observations.observe(toQuestion(service, service.rollout));
    this.#hasWork = running.length > 0 || table.listPinned().length > 0;
  }

  /** Runs a round every second, while there is work. */
  async #runRounds(isElected: () => boolean, signal: AbortSignal): Promise<void> {
    this.#isDriving = true;
    for (let round = 1; this.#hasWork && !signal.aborted; round++) {
      if (isElected()) await this.#runRound(round % SCAN_EVERY_ROUNDS === 0);
      await sleep(this.#host.context.clock, EVALUATE_EVERY_MS, signal);
    }
    this.#isDriving = false;
  }

  async #runRound(isScanDue: boolean): Promise<void> {
    const { table, session } = this.#host;
    const pinned = isScanDue ? table.listPinned() : [];
    const tasks = [
      ...table.listRunningRollouts().map((service) => this.#evaluate(service, service.rollout, isScanDue)),
      ...pinned.map((service) => this.#unpin(service, service.rollout)),
    ];

    const report = (error: unknown) => session.failed('cannot advance a rollout', error);
    await Promise.all(tasks.map((task) => task.catch(report)));
  }

  /** Reads the latest rollout of a service. A running rollout includes its present figures. Rejects with NOT_FOUND. */
  async get(name: ServiceId, call: EtcdCallOptions) {
    const { context, rules } = this.#host;
    await context.refuseScopedToken(call);
    const { header, document } = await rules.read(name, call);
    const rollout = requireRollout(name, document);
    if (rollout.state !== 'running') return { header, result: rollout };

    const instances = await this.#listInstances(name, call);
    const { reason, canary, baseline } = await this.#decide(name, rollout, instances);
    return { header, result: { ...rollout, reason, canary, baseline } };
  }

  /** Starts a rollout. Rejects with a `FieldError`, or with CONFLICT if another rollout is running. */
  async start(name: ServiceId, start: RolloutStart, call: EtcdCallOptions, precondition?: Precondition) {
    const instances = await this.#listInstances(name, call).catch((error) => explainRulesDenial(error, name));
    return this.#change(name, call, { precondition }, (before) => {
      refuseIfRunning(before);
      return planStart(before.routes, start, instances, this.#now(), before.rollout);
    });
  }

  /** Ends a rollout by hand, or begins a step with another share. Rejects with NOT_FOUND or CONFLICT. */
  patch(
    name: ServiceId,
    { state, share, reason }: RolloutPatch,
    call: EtcdCallOptions,
    precondition?: Precondition,
  ) {
    if ((state === undefined) === (share === undefined))
      throw new FieldError('state', 'either state or share');
    return this.#change(name, call, { reason, precondition }, (before) => {
      const rollout = requireRollout(name, before);
      if (rollout.state === state) return before;
      if (rollout.state !== 'running' && state === undefined)
        throw new KvError('CONFLICT', {
          detail: `the rollout was ${rollout.state}: start another, or change the rules`,
        });

      const change = state ? STATE_WORDS[state] : `set to ${share} %`;
      return planShare(before.routes, {
        ...rollout,
        state: state ?? 'running',
        share: share ?? (state === 'promoted' ? 100 : 0),
        reason: `${change} by hand${reason ? `: ${reason}` : ''}`,
        changedAt: this.#now(),
      });
    });
  }

  async #change(
    name: ServiceId,
    call: EtcdCallOptions,
    write: RulesWrite,
    change: (before: RulesDocument) => RulesDocument,
  ) {
    const { header, document } = await updateRules(this.#host.context, name, call, change, write);
    return { header, result: document.rollout as Rollout };
  }

  /** Reads the instances if that `isDue`, and before it acts. */
  async #evaluate(name: ServiceId, rollout: Rollout, isDue: boolean): Promise<void> {
    const { session } = this.#host;
    const known = isDue ? undefined : this.#instances.get(rollout);
    const instances = known ?? (await this.#scanInstances(name));
    this.#instances.set(rollout, instances);

    const verdict = await this.#decide(name, rollout, instances);
    if (verdict.action === 'wait') return;
    if (known) return this.#evaluate(name, rollout, true);

    const next = planNextStep(rollout, verdict, this.#now());
    // An operator, or a server that was elected before, may have changed the rollout meanwhile.
    const change = (before: RulesDocument) =>
      before.rollout?.changedAt === rollout.changedAt && before.rollout.state === 'running'
        ? planShare(before.routes, next)
        : before;
    const { isChanged } = await session.call((call) => updateRules(session.context, name, call, change));

    const { version, state, share, reason } = next;
    if (isChanged)
      this.#host.context.log.info(
        { ns: name.ns, service: name.service, version, state, share, reason },
        'a rollout has changed',
      );
  }

  /** Removes the route of a promoted version once all instances have that version. */
  async #unpin(name: ServiceId, { version, changedAt }: Rollout): Promise<void> {
    const { session } = this.#host;
    const instances = await this.#scanInstances(name);
    if (instances.length === 0 || instances.some((instance) => instance.version !== version)) return;
    const change = (before: RulesDocument) =>
      before.isPinned && before.rollout?.changedAt === changedAt ? planUnpin(before) : before;
    await session.call((call) => updateRules(session.context, name, call, change));
  }

  #scanInstances({ ns, service }: ServiceId): Promise<Instance[]> {
    const { session } = this.#host;
    return session.call(async (call) => {
      const instances = [];
      const pages = scan(session.context.api, { span: serviceSpan(ns, service) }, SCAN_LIMITS, call);
      for await (const { kvs } of pages) instances.push(...kvs.flatMap((kv) => decodeInstance(kv, ns) ?? []));
      return instances.filter(isLocal);
    });
  }

  async #decide(name: ServiceId, rollout: Rollout, instances: readonly Instance[]): Promise<RolloutDecision> {
    const { inquiry, context } = this.#host;
    const { findings } = await inquiry.gather(toQuestion(name, rollout));
    return decide(rollout, findings, measureCapacity(rollout.version, instances, context.clock.wallMs()));
  }

  async #listInstances(name: ServiceId, call: EtcdCallOptions) {
    const { snapshot } = await this.#host.catalog.read(name, call);
    return snapshot.states.flatMap(({ instances }) => instances.map(({ value }) => value)).filter(isLocal);
  }

  #now(): string {
    return new Date(this.#host.context.clock.wallMs()).toISOString();
  }
}

function requireRollout({ service }: ServiceId, { rollout }: RulesDocument): Rollout {
  if (rollout) return rollout;
  throw new KvError('NOT_FOUND', { detail: `${service} has had no rollout` });
}
