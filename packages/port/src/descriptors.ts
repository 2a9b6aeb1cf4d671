/**
 * Descriptors for everything but clients' connections: the log, the data and its copies, images, peers, calls to other
 * servers. A quarter of what there is, within these.
 */
const RESERVED_MIN = 100;
const RESERVED_MAX = 512;

type Report = { readonly userLimits?: { readonly open_files?: { readonly soft?: number | 'unlimited' } } };

let limit: number | undefined;

/** How many files and connections this process may open; Node raises the soft limit to the hard one as it starts. */
export function descriptorLimit(): number {
  if (limit === undefined) {
    const { userLimits } = process.report.getReport() as Report;
    const soft = userLimits?.open_files?.soft;
    limit = typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY;
  }
  return limit;
}

/**
 * Connections of clients that leave descriptors for everything else: `wanted`, or what fits. With far fewer than
 * wanted, `warn` gets a sentence that names the remedy.
 */
export function connectionsThatFit(
  wanted: number,
  limit: number,
  warn: (fields: object, text: string) => void,
): number {
  const reserved = Math.min(RESERVED_MAX, Math.max(RESERVED_MIN, Math.floor(limit / 4)));
  const fitting = Math.max(1, Math.min(wanted, limit - reserved));
  if (fitting < wanted / 2) {
    warn(
      { openFiles: limit, connections: fitting, maxConnections: wanted },
      'few files may be open, and so few connections: raise the limit (ulimit -n, LimitNOFILE of the unit)',
    );
  }
  return fitting;
}
