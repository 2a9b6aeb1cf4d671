/** A quarter of the descriptors, within these bounds, is reserved for storage, peers and outgoing calls. */
const RESERVED_MIN = 100;
const RESERVED_MAX = 512;

type Report = { readonly userLimits?: { readonly open_files?: { readonly soft?: number | 'unlimited' } } };

let limit: number | undefined;

/** Returns the limit on open descriptors. Node raises the soft limit to the hard limit when it starts. */
export function descriptorLimit(): number {
  if (limit === undefined) {
    const { userLimits } = process.report.getReport() as Report;
    const soft = userLimits?.open_files?.soft;
    limit = typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY;
  }
  return limit;
}

/** Returns how many of the `wanted` client connections fit within `limit`, and warns if that is less than half. */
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
      'the limit on open files allows few connections: raise the limit (ulimit -n, LimitNOFILE of the unit)',
    );
  }
  return fitting;
}
