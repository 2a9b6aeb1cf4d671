/** Says in the log when certificates in files of our own have expired, are not valid yet, or soon will not be. */

import { X509Certificate } from 'node:crypto';
import type { Log } from '@muster/base';

const DAY_MS = 86_400_000;
/** Time to renew by hand. Of certificates that live shorter a tenth of their life: who renews them does so earlier. */
const SOON_MS = 28 * DAY_MS;
const SOON_SHARE = 0.1;

type State = 'valid' | 'expires soon' | 'has expired' | 'is not valid yet';

/** PEM; `own` are shown to others, with what is above them, and `authority` is what others are checked by. */
export type CertificateFile = {
  readonly file: string;
  readonly kind: 'own' | 'authority';
  readonly bytes: Buffer;
};

type Watched = {
  readonly file: string;
  readonly kind: CertificateFile['kind'];
  readonly certificate: X509Certificate;
  said: State;
  saidMs: number;
};

const WHAT = { own: 'our certificate', authority: 'the certificate of an authority' } as const;
const REMEDY = {
  'expires soon': 'renew it, the new file is taken without a restart',
  'has expired': 'connections are refused until it is renewed, the new file is taken without a restart',
  'is not valid yet':
    'connections are refused until then: check the clocks of this machine and of the one that signed it',
} as const;

export class Validity {
  readonly #watched: readonly Watched[];
  readonly #name: string;
  readonly #log: Log;

  constructor(files: readonly CertificateFile[], name: string, log: Log) {
    this.#name = name;
    this.#log = log;
    const all = files.flatMap(certificatesOf);
    const own = all.filter(({ kind }) => kind === 'own');
    const authorities = all.filter(({ kind }) => kind === 'authority');
    this.#watched = [...own, ...thatMatter(authorities, own)];
  }

  /** Cheap: called whenever somebody connects. Says what is new, and once a day what lasts. */
  look(nowMs: number): void {
    for (const watched of this.#watched) {
      const state = stateOf(watched.certificate, nowMs);
      if (state === watched.said && nowMs - watched.saidMs < DAY_MS) continue;
      watched.said = state;
      watched.saidMs = nowMs;
      if (state === 'valid') continue;
      const { file, kind, certificate } = watched;
      const fields = {
        at: this.#name,
        file,
        subject: certificate.subject.replaceAll('\n', ', '),
        validFrom: new Date(certificate.validFrom).toISOString(),
        validTo: new Date(certificate.validTo).toISOString(),
      };
      this.#log.warn(fields, `${WHAT[kind]} ${state}: ${REMEDY[state]}`);
    }
  }
}

function stateOf({ validFrom, validTo }: X509Certificate, nowMs: number): State {
  const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
  if (nowMs < from) return 'is not valid yet';
  if (nowMs > to) return 'has expired';
  return to - nowMs < Math.min(SOON_MS, SOON_SHARE * (to - from)) ? 'expires soon' : 'valid';
}

function certificatesOf({ file, kind, bytes }: CertificateFile): Watched[] {
  const found = bytes.toString('latin1').match(PEM) ?? [];
  return found.flatMap((pem) => {
    const certificate = parsed(pem);
    return certificate === undefined ? [] : [{ file, kind, certificate, said: 'valid', saidMs: -Infinity }];
  });
}

/** OpenSSL passes over what it cannot read in a bundle. */
function parsed(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}

const PEM = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;

/**
 * A bundle may hold old authorities beside new ones, or all that a system trusts: those count that signed our own
 * certificates, and where none did the one that ends last.
 */
function thatMatter(authorities: readonly Watched[], own: readonly Watched[]): readonly Watched[] {
  const signers = authorities.filter((a) => own.some((o) => o.certificate.checkIssued(a.certificate)));
  const end = ({ certificate }: Watched): number => Date.parse(certificate.validTo);
  return signers.length > 0 ? signers : authorities.toSorted((a, b) => end(b) - end(a)).slice(0, 1);
}
