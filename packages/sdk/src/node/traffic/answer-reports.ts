/** Reports the answers that an instance has given, whoever has counted them. This entry is not published. */
import type { AnswerSource, OwnTrial, ReportRow, TrialFrame } from '@muster/contract';
import type { InternalRegistration } from '../../services/services.ts';
import { TrafficReporter } from './traffic-reporter.ts';

export type AnswerReports = {
  /** Has the source's rows taken for the next report, at the server's pace. Call it again after each `take`. */
  markDue(): void;
  /** Has them taken and sent now. While the registry is away they wait, for at most a minute. */
  flush(): void;
};

/** An instance's rows do not wait for a view, because the watch of its key is sent before any report. */
const NO_VIEW = { stale: false } as const;

const reporters = new WeakMap<object, TrafficReporter>();

/** Lets `reportAnswers` find the socket of a confirmed registration, which is the one that watches its key. */
export function allowAnswerReports(registration: InternalRegistration, namespace: string | undefined): void {
  const { connection, desired } = registration;
  // A developer's broken copy of a service is no incident.
  if (connection && !desired.lane) reporters.set(registration, TrafficReporter.of(connection, namespace));
}

/**
 * Reports a source's rows until the instance leaves. `given` is a result of `services.register`. Returns `undefined` if the
 * instance reports nothing, because it is permanent, is in a lane, or its client has `reportTraffic: false`.
 */
export function reportAnswers(given: object, source: AnswerSource): AnswerReports | undefined {
  const registration = given as InternalRegistration;
  const reporter = reporters.get(registration);
  if (!reporter) return undefined;

  const meter = new InstanceMeter(registration, source);
  const schedule = reporter.addMeter(registration.name, meter, NO_VIEW);
  let hasLeft = false;
  const leave = registration.leave.bind(registration);
  // The registry takes the last rows only while the key is watched.
  registration.leave = (timeoutMs) => {
    reporter.closeMeter(meter);
    hasLeft = true;
    meter.setTrial({ since: 0, instances: [] });
    return leave(timeoutMs);
  };
  const running = reporter.findTrial(registration.name);
  if (running) meter.setTrial(running);

  const markDue = () => {
    if (!hasLeft) schedule();
  };
  const flush = () => {
    markDue();
    reporter.flush([meter]);
  };
  return { markDue, flush };
}

/** Presents a source to the reporter. */
class InstanceMeter {
  readonly #registration: InternalRegistration;
  readonly #source: AnswerSource;
  #trial: OwnTrial | undefined;

  constructor(registration: InternalRegistration, source: AnswerSource) {
    this.#registration = registration;
    this.#source = source;
  }

  get hasTrial(): boolean {
    return this.#trial !== undefined;
  }

  setTrial({ since, instances }: Pick<TrialFrame, 'since' | 'instances'>): void {
    const isOnTrial = instances.includes(this.#registration.id);
    const trial = instances.length > 0 ? { since, isOnTrial } : undefined;
    if (trial?.since === this.#trial?.since && trial?.isOnTrial === this.#trial?.isOnTrial) return;

    this.#trial = trial;
    this.#source.setTrial(trial);
  }

  take(): ReportRow[] {
    const { name: service, id: instance, desired } = this.#registration;
    const { version, zone } = desired;
    const labels = { service, instance, ...(version && { version }), ...(zone && { zone }), served: true };
    return this.#source.take().map((row) => ({ ...row, ...labels }));
  }
}
