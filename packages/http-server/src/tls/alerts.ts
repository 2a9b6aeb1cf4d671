/** Explains TLS alerts. The key is the alert's number, because its name varies between versions of OpenSSL. */
const ALERTS: Readonly<Record<string, string>> = {
  40: 'the other side accepts none of the TLS settings that were offered',
  42: 'the other side refuses our certificate: bad certificate',
  43: 'the other side refuses our certificate: it is of an unsupported kind',
  44: 'the other side refuses our certificate: it is revoked',
  45: 'the other side refuses our certificate: it has expired, or is not valid yet',
  46: 'the other side refuses our certificate',
  48: 'the other side refuses our certificate: unknown authority',
  49: 'the other side refuses our certificate: access denied',
  70: 'the other side does not speak the TLS version that was offered',
  71: 'the other side wants stronger cipher suites',
  112: 'the other side has no certificate for the name that was asked for',
  116: 'the other side wants a certificate, and none was shown',
  120: 'the other side speaks none of the protocols that were offered (ALPN)',
};

/** OpenSSL writes `thread:error:code:library:function:reason:file:line:`. Only the reason helps an operator. */
const OPENSSL_REASON = /error:[0-9A-F]{8}:[^:]*:[^:]*:([^:\n]+)/;
const REASONS: Readonly<Record<string, string>> = {
  'wrong version number':
    'the other side does not speak TLS: check whether its URL should begin with http://',
  'key values mismatch': 'the key does not belong to the certificate',
};

/** Explains a TLS alert or an error of OpenSSL. Any other error keeps its message. */
export function tlsReason({ message }: Error): string {
  const number = /SSL alert number (\d+)/.exec(message)?.[1];
  if (number !== undefined)
    return ALERTS[number] ?? `the other side ended the TLS connection with alert ${number}`;
  const reason = OPENSSL_REASON.exec(message)?.[1];
  return reason === undefined ? message : (REASONS[reason] ?? `TLS failed: ${reason}`);
}
