/** The token that stands for the hash of a secret's version. `digests.ts` says why. */

const TOKEN_MARK = '~';

export const isToken = (digest: string | undefined): boolean => digest?.startsWith(TOKEN_MARK) === true;

export const toToken = (id: string): string => TOKEN_MARK + id;
