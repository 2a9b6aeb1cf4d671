/** Tells systemd when a unit of `Type=notify` serves (sd_notify(3)). */
import { execFile } from 'node:child_process';

const NOTIFY_TIMEOUT_MS = 10_000;
/** How often a start is extended, and by how much. */
const EXTENSION = { everyMs: 5_000, byMs: 60_000 };

export type Systemd = {
  /** Lets `systemctl start` and `systemctl restart` return. `systemctl status` shows `status`. */
  reportReady(status: string): void;
  /** Keeps systemd from giving up on the start whenever `awaitsRegistry` holds. An outage of the registry must not end programs that work. */
  extendStartWhile(awaitsRegistry: () => boolean): void;
};

/**
 * Returns `undefined` unless systemd waits for this process. It removes systemd's socket from the environment, because programs
 * such as gunicorn would report that the unit is ready before they have loaded their application.
 */
export function takeOverNotification(): Systemd | undefined {
  const env = { ...process.env };
  delete process.env.NOTIFY_SOCKET;
  if (!env.NOTIFY_SOCKET) return undefined;

  // Node cannot send a datagram to a Unix socket. The unit needs `NotifyAccess=all`, because the sender is a child.
  const notify = (...words: string[]) =>
    execFile('systemd-notify', words, { env, timeout: NOTIFY_TIMEOUT_MS }, (error) => {
      if (error)
        process.stderr.write(`musterd: systemd was not told how the unit's start goes: ${error.message}\n`);
    });

  let extensions: NodeJS.Timeout | undefined;
  return {
    reportReady(status) {
      clearInterval(extensions);
      notify('--ready', `--status=${status}`);
    },
    extendStartWhile(awaitsRegistry) {
      const extend = () => {
        if (awaitsRegistry())
          notify('--status=Waiting for the registry', `EXTEND_TIMEOUT_USEC=${EXTENSION.byMs * 1000}`);
      };
      extensions = setInterval(extend, EXTENSION.everyMs).unref();
    },
  };
}
