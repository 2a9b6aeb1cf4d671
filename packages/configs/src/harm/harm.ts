/** Evaluates the trials of configurations. Every server observes the reports of its own clients, and the elected server asks them all. */
import { type Steps, waitAtMost } from '@muster/base';
import type { Instance } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import type { Registry } from '@muster/registry';
import type { StoreContext } from '@muster/store-access';
import { findPeers, rankInstances } from './choice.ts';
import type { Observation } from './observation.ts';
import { Observations } from './observations.ts';
import type { TrialFindings, TrialQuestion } from './question.ts';
import type { RankedInstance, ServiceTrial, TrialEvaluator, TrialVerdict } from './trial.ts';
import { decide } from './verdict.ts';
import { type Ailment, findAilments, measureCheckMs, noteVitals } from './vitals.ts';

/** A server that hangs delays a verdict by at most this time. */
const PATIENCE_MS = 500;
/** Instances are ranked by their calls in this time. */
const RECENT_MS = 30_000;
const QUESTIONS_MAX = 16;

type ServiceId = Pick<ServiceTrial, 'ns' | 'service'>;

export class Harm implements TrialEvaluator {
  readonly #registry: Registry;
  readonly #observations: Observations;
  readonly #query;

  constructor(registry: Registry) {
    const { context, traffic, observers, peerQueries } = registry;
    this.#registry = registry;
    this.#observations = new Observations(context.clock, traffic, (frame) => observers.announceTrial(frame));
    this.#query = peerQueries.add({
      name: 'trialFindings',
      questionsMax: QUESTIONS_MAX,
      report: (questions: readonly TrialQuestion[]) => this.#report(questions),
    });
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
    const rows = traffic?.result.rows ?? [];
    const state = { instances, traffic: rows, canary: canary?.rollout.version, isDeploying, wallMs };
    const seen = new Set(rows.filter(({ calls }) => calls > 0).map(({ instance }) => instance));
    return rankInstances(ids, state).map((id) => ({ id, isSeen: seen.has(id) }));
  }

  async evaluate(trial: ServiceTrial): Promise<TrialVerdict> {
    const all = await this.#listInstances(trial);
    const known = this.#observations.find(trial)?.question;
    const vitals = all ? noteVitals(known?.vitals, trial, all) : known?.vitals;
    const { versions = [], isAlone = false } = all ? findPeers(trial.instances, all) : { ...known };
    const { taking: _, ...step } = trial;
    const observation = this.#observations.observe({ ...step, versions, isAlone, vitals });

    const ailments = all && vitals ? findAilments(vitals, trial, all) : [];
    const [ailment] = await Promise.all([
      this.#confirm(ailments, observation),
      this.#queryPeers(observation),
    ]);

    const onTrial = new Set(trial.instances);
    const checkMs = measureCheckMs(all?.filter(({ id }) => onTrial.has(id)) ?? []);
    return decide(trial, {
      findings: [observation.report(), ...observation.others.values()],
      ailment,
      checkMs,
    });
  }

  close(): void {
    this.#observations.close();
  }

  *#report(questions: readonly TrialQuestion[]): Steps<TrialFindings[]> {
    // Callers must hear of all trials before the first instance changes.
    const observations = questions.map((question) => this.#observations.observe(question));
    const findings: TrialFindings[] = [];
    for (const observation of observations) {
      findings.push(observation.report());
      yield;
    }
    return findings;
  }

  /** An answer that comes too late counts in the next round. A question that has not been sent by then is dropped. */
  async #queryPeers({ question, others }: Observation): Promise<void> {
    const client = { connection: this, aborted: false };
    const gather = async () => {
      for (const { server, report } of (await this.#query.ask(question, client)) ?? [])
        if (report) others.set(server, report);
    };
    await waitAtMost(
      this.#registry.context.clock,
      PATIENCE_MS,
      gather().catch(() => {}),
    );
    client.aborted = true;
  }

  /** Only the events tell an instance that has expired from one that has been deregistered. */
  async #confirm(
    ailments: readonly Ailment[],
    { question, sinceMs }: Observation,
  ): Promise<Ailment | undefined> {
    const evident = ailments.find(({ kind }) => kind !== 'gone');
    if (evident || ailments.length === 0) return evident;

    const query = { ns: question.ns, service: question.service, type: ['expired'], sinceMs } as const;
    const answer = await this.#call((...own) => this.#registry.listEvents(query, ...own));
    return ailments.find(({ id }) => answer?.result.events.some(({ instance }) => instance === id));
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
  async #call<T>(send: (call: CallOptions, context: StoreContext) => Promise<T>): Promise<T | undefined> {
    const { session, ownContext } = this.#registry;
    try {
      return await session.call((call) => send(call, ownContext));
    } catch (error) {
      session.failed('cannot look at the instances that try a configuration', error);
      return undefined;
    }
  }
}
