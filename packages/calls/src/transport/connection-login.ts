/** NTLM and Negotiate log in a connection and not a request (RFC 4559, 6). Every later request on it is served as that user. */

const CONNECTION_LOGIN = /(?:^|,)\s*(?:NTLM|Negotiate|Nego2|Kerberos)\b/i;

/** Whether a request with this `Authorization` header makes its connection unfit for the requests of anybody else. */
export const logsInConnection = (authorization: string | undefined): boolean =>
  authorization !== undefined && CONNECTION_LOGIN.test(authorization);
