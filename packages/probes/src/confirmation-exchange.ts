/** The bytes with which an instance confirms to a caller that it is at its address. docs/reference/confirmations.md specifies them. */

export const QUESTION_HEADER = 'muster-confirm';

/** HTTP requires a server to refuse a request without `Host`, so the question reaches no handler of a server that does not know it. */
export const formatQuestion = (name: string): string =>
  `OPTIONS / HTTP/1.1\r\n${QUESTION_HEADER}: ${name}\r\n\r\n`;

export const formatConfirmation = (name: string): string =>
  `HTTP/1.1 204 No Content\r\nmuster-confirmed: ${name}\r\n\r\n`;
