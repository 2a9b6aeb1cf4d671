/** What clients asked of a store and were answered: what the simulator and the chaos run record and the checkers read. */

export type Compare = {
  readonly key: string;
  readonly target: 'value' | 'mod' | 'create' | 'version' | 'lease';
  readonly result: 'equal' | 'notEqual' | 'less' | 'greater';
  readonly operand: string | number;
};

export type Action =
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'delete'; readonly key: string };

/** What a read of one key saw. */
export type Seen =
  | {
      readonly value: string;
      readonly modRevision: number;
      readonly createRevision: number;
      readonly version: number;
    }
  | undefined;

/** `revision` is the header's; one result for each action of the branch that was taken. */
export type Answer = {
  readonly revision: number;
  readonly succeeded?: boolean;
  readonly results: readonly (
    | { readonly type: 'get'; readonly seen: Seen }
    | { readonly type: 'put' }
    | { readonly type: 'delete'; readonly deleted: number }
  )[];
};

/**
 * One call of one client. `call` and `return` are moments on one clock, in any unit. An operation whose outcome is
 * unknown (timeout, connection lost, client died) has no `answer`: it may have taken effect at any time after `call`,
 * or never. One that was refused without effect is left out of the history. A plain put is a `success` of one put.
 */
export type Operation = {
  readonly client: number;
  readonly call: number;
  readonly return: number;
  readonly compare?: readonly Compare[];
  readonly success: readonly Action[];
  readonly failure?: readonly Action[];
  readonly answer?: Answer;
  readonly serializable?: boolean;
  readonly label?: string;
};
