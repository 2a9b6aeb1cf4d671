/** Counts a store's operations since it was opened, for etcd's metrics. No behaviour depends on them. */
export class StoreCounters {
  /** Keys put and deleted, including those in transactions. */
  puts = 0;
  deletes = 0;
  /** Reads of keys or ranges, within transactions too. */
  ranges = 0;
  txns = 0;
  /** Bytes of keys and values put. */
  putBytes = 0;
  /** Records that compactions removed. */
  compactedRecords = 0;
  leasesGranted = 0;
  leasesRevoked = 0;
}
