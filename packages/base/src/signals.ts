/**
 * Stop signals within this many milliseconds count as one. A signal to a process group, as from Ctrl-C, `timeout` or
 * systemd, arrives twice if a parent such as npm forwards it too.
 */
export const SAME_SIGNAL_MS = 1_000;
