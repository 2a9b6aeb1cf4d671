/** Evaluates the trials of configurations. Every server observes the reports of its own clients, and the elected server asks them all. */
import { waitAtMost } from '@muster/base';
import type { Instance } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { Registry } from '@muster/registry';
import { type EvidenceQuestion, PATIENCE_MS } from '@muster/registry/evidence';
import type { StoreContext } from '@muster/store-access';
import { countPeers, rankInstances, toQuestion } from './choice.ts';
import type { RankedInstance, ServiceTrial, TrialEvaluator, TrialVerdict } from './trial.ts';
import { decide } from './verdict.ts';
import { findHealthFailures, type HealthFailure, measureCheckMs, noteVitals, type Vitals } from './vitals.ts';

/** Instances are ranked by their calls in this time. */
const RECENT_MS = 30_000;

type ServiceId = Pick<ServiceTrial, 'ns' | 'service'>;

export class Harm implements TrialEvaluator {
  readonly #registry: Registry;

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  async rank(
    { ns, service }: ServiceId,
    ids: readonly string[],
    isDeploying: boolean,
  ): Promise<RankedInstance[]> {
    const { context, routing } = this.#registry;
    const [instances = [], traffic] = await Promise.all([
      this.#listInstances({ ns, service }),
      waitAtMost(context.clock, PATIENCE_MS, this.#readTraffic({ ns, service })),
    ]);
    const canary = routing
      .listRunningRollouts()
      .find((running) => running.ns === ns && running.service === service);
    const wallMs = context.clock.wallMs();
    const rows = [...this.#listCalledInTrials({ ns, service }), ...(traffic?.result.rows ?? [])];
    const state = { instances, traffic: rows, canary: canary?.rollout.version, isDeploying, wallMs };
    const seen = new Set(rows.filter(({ calls }) => calls > 0).map(({ instance }) => instance));
    return rankInstances(ids, state).map((id) => ({ id, isSeen: seen.has(id) }));
  }

  async evaluate(trial: ServiceTrial): Promise<TrialVerdict> {
    const { inquiry } = this.#registry;
    const all = await this.#listInstances(trial);
    if (!all) return { verdict: 'wait', reason: 'the instances cannot be listed', calls: 0, errors: 0 };

    // The other servers keep the vitals for this one's successor.
    const asked = toQuestion(trial, all);
    const last = inquiry.observations.find(asked)?.question;
    const vitals = noteVitals(last?.step === asked.step ? (last.notes as Vitals) : undefined, trial, all);
    const question = { ...asked, notes: vitals };
    const { findings, isStale } = await inquiry.gather(question);

    const onTrial = new Set(trial.instances);
    const verdict = decide(trial, {
      findings,
      isStale,
      peers: countPeers(trial, all),
      healthFailure: await this.#confirm(findHealthFailures(vitals, trial, all), question),
      checkMs: measureCheckMs(all.filter(({ id }) => onTrial.has(id))),
    });
    if (verdict.verdict === 'fine') await inquiry.gather({ ...question, hasPassed: true });
    return verdict;
  }

  /** The traffic figures lack the calls that only an instance's metrics have shown. */
  #listCalledInTrials(service: ServiceId) {
    const trials = this.#registry.inquiry.observations.listTrials(service);
    const called = trials.flatMap((trial) => trial.reportAll().called.control);
    return called.map(([instance]) => ({ instance, calls: 1, errors: 0, p50Ms: null }));
  }

  /** Only the events tell an instance that has expired from one that has been deregistered. */
  async #confirm(
    healthFailures: readonly HealthFailure[],
    question: EvidenceQuestion,
  ): Promise<HealthFailure | undefined> {
    const evident = healthFailures.find(({ kind }) => kind !== 'gone');
    if (evident || healthFailures.length === 0) return evident;

    const sinceMs = this.#registry.inquiry.observations.find(question)?.past?.sinceMs ?? 0;
    const query = { ns: question.ns, service: question.service, type: ['expired'], sinceMs } as const;
    const answer = await this.#call((...own) => this.#registry.listEvents(query, ...own));
    return healthFailures.find(({ id }) => answer?.result.events.some(({ instance }) => instance === id));
  }

  /** Instances of other clusters have configurations of their own. */
  async #listInstances({ ns, service }: ServiceId): Promise<Instance[] | undefined> {
    const answer = await this.#call((...own) =>
      this.#registry.catalog.read({ ns, service, serializable: true }, ...own),
    );
    const instances = answer?.snapshot.states.flatMap((state) => state.instances.map(({ value }) => value));
    return instances?.filter(({ cluster }) => cluster === undefined);
  }

  #readTraffic(id: ServiceId) {
    return this.#call((...own) =>
      this.#registry.readTraffic({ ...id, by: 'instance', windowMs: RECENT_MS }, ...own),
    );
  }

  /** Calls with the server's own login. Resolves with `undefined` after a failure, which is logged. */
  async #call<T>(send: (call: EtcdCallOptions, context: StoreContext) => Promise<T>): Promise<T | undefined> {
    const { session, ownContext } = this.#registry;
    try {
      return await session.call((call) => send(call, ownContext));
    } catch (error) {
      session.failed('cannot look at the instances that try a configuration', error);
      return undefined;
    }
  }
}
