/** The evidence on which canaries and trials are evaluated. */
export { PATIENCE_MS } from './inquiry.ts';
export type { Findings, InstancesOnTrial, Question, Source } from './question.ts';
