/** Runs rollouts. Every server analyses the reports of its own callers, and the elected server asks all servers and decides. */
import { groupBy, type Steps, sleep } from '@muster/base';
import { type Instance, KvError, type Rollout, type RolloutPatch, type RolloutStart } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { decodeInstance, FieldError, type ServiceId, serviceSpan } from '@muster/services';
import { SCAN_LIMITS, type StoreContext, scan } from '@muster/store-access';
import type { Catalog } from '../catalog/catalog.ts';
import type { Session } from '../election/session.ts';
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
import { identify, type PeerQueries } from '../store/peer-queries.ts';
import type { Report, TrafficTable } from '../traffic/traffic-table.ts';
import { Analysis, type Findings } from './analysis.ts';
import { measureCapacity } from './capacity.ts';
import { planNextStep, planShare, planStart, planUnpin } from './plan.ts';
import { decide } from './verdict.ts';

const EVALUATE_EVERY_MS = 1000;
/** Only every so many rounds read all instances of a service. */
const SCAN_EVERY_ROUNDS = 3;
const STATE_WORDS = { promoted: 'promoted', 'rolled-back': 'rolled back' } as const;

/** Rollouts ignore remote instances, because another cluster has rollouts of its own. */
const isLocal = ({ cluster }: Instance) => cluster === undefined;

/** Identifies one step of a service's rollout by the time at which the step began. */
type StepId = ServiceId & Pick<Rollout, 'changedAt'>;

type RolloutHost = {
  readonly context: StoreContext;
  readonly session: Session;
  readonly catalog: Catalog;
  readonly table: RoutingTable;
  readonly rules: RulesStore;
  readonly traffic: TrafficTable;
  readonly peerQueries: PeerQueries;
};

export class Rollouts {
  readonly #host: RolloutHost;
  readonly #query;
  /** The analyses of the running rollouts, by `<ns>/<service>`. */
  #analyses = new Map<string, Analysis>();
  readonly #instances = new WeakMap<Rollout, readonly Instance[]>();
  #hasPinned = false;
  #isDriving = false;

  constructor(host: RolloutHost) {
    this.#host = host;
    this.#query = host.peerQueries.addSingle('rolloutFindings', this.#report.bind(this));
    host.traffic.listeners.add((report) => this.#take(report));
  }

  /** Follows the rollouts until the signal fires, and advances them while this server `isElected`. */
  drive(isElected: () => boolean, signal: AbortSignal): void {
    this.#host.table.onChange = () => {
      this.#followRules();
      if (!this.#isDriving) void this.#runRounds(isElected, signal);
    };
  }

  /** Keeps an analysis for each running rollout, at that rollout's present step. */
  #followRules(): void {
    const { table, context } = this.#host;
    const running = table.listRunningRollouts().map(({ ns, service, rollout }) => {
      const key = `${ns}/${service}`;
      const known = this.#analyses.get(key);
      const analysis =
        known?.step.startedAt === rollout.startedAt ? known : new Analysis(rollout, context.clock);
      return [key, analysis.enter(rollout)] as const;
    });
    this.#analyses = new Map(running);
    this.#hasPinned = table.listPinned().length > 0;
  }

  /** Runs a round every second, until no rollout is running and no promoted version is pinned. */
  async #runRounds(isElected: () => boolean, signal: AbortSignal): Promise<void> {
    const hasWork = () => this.#analyses.size > 0 || this.#hasPinned;

    this.#isDriving = true;
    for (let round = 1; hasWork() && !signal.aborted; round++) {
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
  async get(name: ServiceId, call: CallOptions) {
    const { context, rules } = this.#host;
    await context.refuseScopedToken(call);
    const { header, document } = await rules.read(name, call);
    const rollout = requireRollout(name, document);
    if (rollout.state !== 'running') return { header, result: rollout };

    const instances = await this.#listInstances(name, call);
    const { reason, canary, baseline } = await this.#decide(name, rollout, instances, call);
    return { header, result: { ...rollout, reason, canary, baseline } };
  }

  /** Starts a rollout. Rejects with a `FieldError`, or with CONFLICT if another rollout is running. */
  async start(name: ServiceId, start: RolloutStart, call: CallOptions, precondition?: Precondition) {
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
    call: CallOptions,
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
    call: CallOptions,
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

    const verdict = await this.#decide(name, rollout, instances, {});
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

  async #decide(
    { ns, service }: ServiceId,
    rollout: Rollout,
    instances: readonly Instance[],
    call: CallOptions,
  ) {
    const step = { ns, service, changedAt: rollout.changedAt };
    const answers = (await this.#query.ask(step, identify(call))) ?? [];
    const findings = this.#find(step)?.gather(answers) ?? [];
    const capacity = measureCapacity(rollout.version, instances, this.#host.context.clock.wallMs());
    return decide(rollout, findings, capacity);
  }

  async #listInstances(name: ServiceId, call: CallOptions) {
    const { snapshot } = await this.#host.catalog.read(name, call);
    return snapshot.states.flatMap(({ instances }) => instances.map(({ value }) => value)).filter(isLocal);
  }

  #take({ ns, caller, rows, user }: Report): void {
    if (this.#analyses.size === 0) return;
    for (const [service, own] of groupBy(rows, (row) => row.service))
      this.#analyses.get(`${ns}/${service}`)?.add(caller, own, user);
  }

  #find({ ns, service, changedAt }: StepId): Analysis | undefined {
    const known = this.#analyses.get(`${ns}/${service}`);
    return known?.step.changedAt === changedAt ? known : undefined;
  }

  *#report(step: StepId): Steps<Findings | undefined> {
    yield;
    return this.#find(step)?.report();
  }

  #now(): string {
    return new Date(this.#host.context.clock.wallMs()).toISOString();
  }
}

function requireRollout({ service }: ServiceId, { rollout }: RulesDocument): Rollout {
  if (rollout) return rollout;
  throw new KvError('NOT_FOUND', { detail: `${service} has had no rollout` });
}
