/** Remembers this tab's last write. A dialog that is opened right after it may see that write arrive, and must not blame a colleague. */
let last: { readonly name: string; readonly revision: number } | undefined;

/** `revision` is that of a key, or the version of a layer. */
export function rememberOwnWrite(name: string, revision: number): void {
  last = { name, revision };
}

/** Returns the subject of a sentence about a write. */
export const nameWriter = (name: string, revision: number | undefined): string =>
  last?.name === name && last.revision === revision ? 'You have' : 'Somebody else has';
