import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tlsReason } from './alerts.ts';

test("OpenSSL's codes, functions and source files stay out of a reason", () => {
  const said = (message: string) => tlsReason(new Error(message));
  const source = '../deps/openssl/openssl/ssl/record/methods/tlsany_meth.c:80:\n';
  assert.equal(
    said(
      `write EPROTO 80E2:error:0A00010B:SSL routines:tls_validate_record_header:wrong version number:${source}`,
    ),
    'the other side does not speak TLS: check whether its URL should begin with http://',
  );
  assert.equal(
    said(`80E2:error:0A0000C6:SSL routines:tls_get:packet length too long:${source}`),
    'TLS failed: packet length too long',
  );
  assert.equal(
    said('error:05800074:x509 certificate routines::key values mismatch'),
    'the key does not belong to the certificate',
  );
  assert.equal(said('read ECONNRESET'), 'read ECONNRESET');
});
