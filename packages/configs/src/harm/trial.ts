/** What a rollout asks about its trial in one service, and what it is told. */

/** One step of a change's trial in one service. */
export type ServiceTrial = {
  /** The id of the rollout. */
  readonly rollout: string;
  /** The number of the step, from 0. */
  readonly step: number;
  /** The namespace of the service. */
  readonly ns: string;
  /** The name of the service. */
  readonly service: string;
  /** The ids of the instances that are given the new value, in this step or an earlier one. An instance whose reader has left is not among them. */
  readonly instances: readonly string[];
  /** Those of `instances` that have not yet said that they use the value. They may be restarting, so their health does not count. */
  readonly taking: readonly string[];
  /** The time by which the step has outlasted `every`. It is negative until then. */
  readonly overtimeMs: number;
  /** Whether the instances are yet to be told of the step. */
  readonly isAnnouncement?: boolean;
};

export type TrialVerdict = {
  /**
   * `harm` rolls the change back, `wait` lets the step go on, and `fine` ends the step for this service. `untried` says that the
   * service has had calls which did not reach the trial's instances, so that others must take their place.
   */
  readonly verdict: 'harm' | 'wait' | 'fine' | 'untried';
  /** The calls that were seen to reach the instances with the new value in this step. Each call counts once. */
  readonly calls: number;
  /** How many of those calls were errors. */
  readonly errors: number;
  /** An instance has reported that it is busy, and cannot count its answers. */
  readonly isUncounted?: true;
  /** Says why in words, without the service's name and without any value of the configuration. */
  readonly reason: string;
};

/** An instance that could try a change. It `isSeen` if some source has reported calls to it lately. */
export type RankedInstance = { readonly id: string; readonly isSeen: boolean };

/** Evaluates trials. Neither method rejects: what cannot be read is no evidence. */
export type TrialEvaluator = {
  /**
   * Orders some instances of a service by how much a trial on them would show. A trial takes its instances from the front.
   * `isDeploying` says that those which it had before have all stopped, or have got no calls.
   */
  rank(
    service: Pick<ServiceTrial, 'ns' | 'service'>,
    instances: readonly string[],
    isDeploying: boolean,
  ): Promise<RankedInstance[]>;
  /** Has all servers and callers observe the step, unless they do already, and gives the verdict on what they have seen. */
  evaluate(trial: ServiceTrial): Promise<TrialVerdict>;
};
