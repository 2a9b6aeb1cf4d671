/** The value of a chain's key: which write it is, when it was sent, and filling. */
type ChainValue = { readonly sequence: number; readonly sentMicros: number };

export function chainValue({ sequence, sentMicros }: ChainValue, bytes: number): string {
  return `${sequence} ${sentMicros} `.padEnd(bytes, '.');
}

/** Throws when it is none: nobody else writes there. */
export function parseChainValue(text: string): ChainValue {
  const match = /^(\d+) (\d+) /.exec(text);
  if (!match) throw new Error(`no value of a chain: ${JSON.stringify(text.slice(0, 60))}`);
  return { sequence: Number(match[1]), sentMicros: Number(match[2]) };
}

/** Microseconds on the clock that all processes of this machine share. */
export function sharedMicros(): number {
  return Number(process.hrtime.bigint() / 1000n);
}
