import type { OracleName } from '../sim/violation.ts';

/** Text of one source file that is replaced; `find` stands there exactly once. */
type Edit = { readonly file: string; readonly find: string; readonly replace: string };

/** A bug that somebody made once, put into the sources on purpose. */
export type Planted = {
  /** What breaks. */
  readonly id: string;
  readonly what: string;
  /** Where this kind of bug is known from: a paper's section, a Jepsen report, a public issue. */
  readonly source: string;
  readonly edits: readonly Edit[];
  /** Who ought to find it; any one of them. */
  readonly oracle: readonly OracleName[];
  /** Flags of the simulator without which the bug has no chance to show. */
  readonly options?: readonly string[];
};

/** Throws when an edit does not fit the text: then the source has moved on and the planted bug has to follow. */
export function plant(text: string, { id, edits }: Pick<Planted, 'id' | 'edits'>, file: string): string {
  let planted = text;
  for (const edit of edits) {
    if (edit.file !== file) continue;
    const count = planted.split(edit.find).length - 1;
    if (count !== 1) {
      throw new Error(
        `planted bug ${id}: ${JSON.stringify(edit.find)} stands ${count} times in ${file}, expected once`,
      );
    }
    planted = planted.replace(edit.find, () => edit.replace);
  }
  return planted;
}
