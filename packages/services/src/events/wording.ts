import type { Tone } from '../status/conditions.ts';

/** The subject and the predicate make a sentence. The tone is that of the state to which the event has led. */
export type Wording = {
  readonly subject: string;
  readonly predicate: string;
  readonly tone: Tone;
  /** The words before the event's user, if that is not who has done what the predicate says. Default: `by`. */
  readonly byline?: string;
};
