/** The evidence on which canaries and trials are evaluated. */
export { PATIENCE_MS } from './inquiry.ts';
export type { EvidenceQuestion, Findings, InstancesOnTrial, SourceFindings } from './question.ts';
