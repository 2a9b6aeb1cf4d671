/** Tells systemd when a unit of `Type=notify` serves (sd_notify(3)). */
import { execFile } from 'node:child_process';

const NOTIFY_TIMEOUT_MS = 10_000;

export type Systemd = {
  /** Lets `systemctl start` and `systemctl restart` return. `systemctl status` shows `status`. */
  reportReady(status: string): void;
};

/**
 * Returns `undefined` unless systemd waits for this process. It removes systemd's socket from the environment, because programs
 * such as gunicorn would report that the unit is ready before they have loaded their application.
 */
export function takeOverNotification(): Systemd | undefined {
  const env = { ...process.env };
  delete process.env.NOTIFY_SOCKET;
  if (!env.NOTIFY_SOCKET) return undefined;

  return {
    reportReady(status) {
      // Node cannot send a datagram to a Unix socket. The unit needs `NotifyAccess=all`, because the sender is a child.
      execFile(
        'systemd-notify',
        ['--ready', `--status=${status}`],
        { env, timeout: NOTIFY_TIMEOUT_MS },
        (error) => {
          if (error)
            process.stderr.write(`musterd: systemd was not told that the unit is ready: ${error.message}\n`);
        },
      );
    },
  };
}
