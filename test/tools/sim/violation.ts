/** The check that found a violation. */
export type OracleName =
  | 'raft'
  | 'linearizability'
  | 'watch'
  | 'lease'
  | 'lock'
  | 'store-hash'
  | 'durability'
  | 'memory'
  | 'liveness'
  | 'fatal';

/** A broken guarantee. */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly oracle: OracleName;

  constructor(oracle: OracleName, text: string, cause?: unknown) {
    super(text, { cause });
    this.oracle = oracle;
  }
}
