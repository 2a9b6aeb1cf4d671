/** Warns when this server's certificates or revocation lists have expired, will expire soon, or are not valid yet. */

import { X509Certificate } from 'node:crypto';
import { type Log, orElse } from '@muster/base';
import type { ListDates } from './revocations.ts';

const DAY_MS = 86_400_000;
/** Warn four weeks ahead. Short-lived certificates are renewed automatically, so warn only in their last tenth. */
const SOON_MS = 28 * DAY_MS;
const SOON_SHARE = 0.1;

type State = 'valid' | 'expires soon' | 'has expired' | 'is not valid yet';

/** A PEM file. `own` is a chain that this server presents, and `authority` verifies the other side. */
export type CertificateFile = {
  readonly file: string;
  readonly kind: 'own' | 'authority';
  readonly bytes: Buffer;
};

type LoadedCertificate = Omit<CertificateFile, 'bytes'> & { readonly certificate: X509Certificate };

type Dated = ListDates & { readonly file: string; readonly kind: keyof typeof WHAT };

type WatchedDates = Dated & { said: State; saidMs: number };

const WHAT = {
  own: 'our certificate',
  authority: 'the certificate of an authority',
  list: 'a revocation list',
} as const;
const REMEDY = {
  'expires soon': 'renew it, the new file is loaded without a restart',
  'has expired': 'connections are refused until it is renewed, the new file is loaded without a restart',
  'is not valid yet':
    'connections are refused until then: check the clocks of this machine and of the one that signed it',
} as const;

export class ExpiryMonitor {
  readonly dates: readonly WatchedDates[];
  readonly #name: string;
  readonly #log: Log;

  constructor(files: readonly CertificateFile[], lists: readonly Dated[], name: string, log: Log) {
    this.#name = name;
    this.#log = log;
    const all = files.flatMap(parseCertificates);
    const own = all.filter(({ kind }) => kind === 'own');
    const authorities = all.filter(({ kind }) => kind === 'authority');
    const dates = [...[...own, ...selectSigners(authorities, own)].map(readDates), ...lists];
    this.dates = dates.map((dated) => ({ ...dated, said: 'valid', saidMs: -Infinity }));
  }

  /** Logs new problems at once and repeats lasting ones daily. It is cheap enough to call on new connections. */
  look(nowMs: number): void {
    for (const watched of this.dates) {
      const state = getState(watched, nowMs);
      if (state === watched.said && nowMs - watched.saidMs < DAY_MS) continue;
      watched.said = state;
      watched.saidMs = nowMs;
      if (state === 'valid') continue;
      const { file, kind, subject, fromMs, toMs } = watched;
      const fields = {
        at: this.#name,
        file,
        subject,
        validFrom: new Date(fromMs).toISOString(),
        ...(Number.isFinite(toMs) && { validTo: new Date(toMs).toISOString() }),
      };
      this.#log.warn(fields, `${WHAT[kind]} ${state}: ${REMEDY[state]}`);
    }
  }
}

function readDates({ file, kind, certificate: { subject, validFrom, validTo } }: LoadedCertificate): Dated {
  return {
    file,
    kind,
    subject: subject.replaceAll('\n', ', '),
    fromMs: Date.parse(validFrom),
    toMs: Date.parse(validTo),
  };
}

function getState({ fromMs: from, toMs: to }: Dated, nowMs: number): State {
  if (nowMs < from) return 'is not valid yet';
  if (nowMs > to) return 'has expired';
  return to - nowMs < Math.min(SOON_MS, SOON_SHARE * (to - from)) ? 'expires soon' : 'valid';
}

/** Skips an unreadable certificate in a bundle, as OpenSSL does. */
function parseCertificates({ file, kind, bytes }: CertificateFile): LoadedCertificate[] {
  const found = bytes.toString('latin1').match(PEM) ?? [];
  return found.flatMap((pem) => orElse(() => [{ file, kind, certificate: new X509Certificate(pem) }], []));
}

const PEM = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;

/**
 * A bundle may contain old or unrelated authorities. This selects those that signed our certificates, or else the one
 * that expires last.
 */
function selectSigners(authorities: LoadedCertificate[], own: LoadedCertificate[]): LoadedCertificate[] {
  const signers = authorities.filter((a) => own.some((o) => o.certificate.checkIssued(a.certificate)));
  const end = ({ certificate }: LoadedCertificate): number => Date.parse(certificate.validTo);
  return signers.length > 0 ? signers : authorities.toSorted((a, b) => end(b) - end(a)).slice(0, 1);
}
