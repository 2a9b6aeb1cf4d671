/** Asks all servers what their clients have reported about a canary or a trial, and answers their questions. */
import { type Clock, type Steps, waitAtMost } from '@muster/base';
import type { PeerQueries } from '../store/peer-queries.ts';
import type { Observation } from './observation.ts';
import type { Observations } from './observations.ts';
import { type EvidenceQuestion, type Findings, namePhase } from './question.ts';

/** A server that hangs delays a verdict by at most this time. */
export const PATIENCE_MS = 500;
const QUESTIONS_MAX = 16;

/** The sum of all servers' findings. It `isStale` if the others have not been heard just now. */
type Gathered = { readonly findings: Findings; readonly isStale: boolean };

export class Inquiry {
  /** What this server observes. */
  readonly observations: Observations;
  readonly #clock: Clock;
  readonly #query;

  constructor(clock: Clock, observations: Observations, peerQueries: PeerQueries) {
    this.observations = observations;
    this.#clock = clock;
    this.#query = peerQueries.add({
      name: 'findings',
      questionsMax: QUESTIONS_MAX,
      report: (questions: readonly EvidenceQuestion[]) => this.#report(questions),
    });
  }

  /** Has all servers observe a candidate, unless they do already, and adds up what they have seen. It never rejects. */
  async gather(question: EvidenceQuestion): Promise<Gathered> {
    const observation = this.observations.observe(question);

    // An answer that comes too late counts in the next round. A question that has not been sent by then is dropped.
    const client = { connection: this, aborted: false };
    const asking = this.#ask(observation, client);
    await waitAtMost(this.#clock, PATIENCE_MS, asking);
    client.aborted = true;

    const isStale = this.#clock.nowMs() - observation.answeredAtMs > 2 * PATIENCE_MS;
    return { findings: observation.reportAll(), isStale };
  }

  async #ask(observation: Observation, client: { connection: object; aborted: boolean }): Promise<void> {
    const { question } = observation;
    const answers = await this.#query.ask(question, client)?.catch(() => undefined);
    if (answers === undefined && client.aborted) return;
    if (namePhase(observation.question) !== namePhase(question)) return;

    observation.answeredAtMs = this.#clock.nowMs();
    for (const { server, report } of answers ?? []) if (report) observation.others.set(server, report);
  }

  *#report(questions: readonly EvidenceQuestion[]): Steps<Findings[]> {
    // Clients must hear of all trials before the first instance changes.
    const observed = questions.map((question) => this.observations.observe(question));
    const findings: Findings[] = [];
    for (const observation of observed) {
      findings.push(observation.report());
      yield;
    }
    return findings;
  }
}
