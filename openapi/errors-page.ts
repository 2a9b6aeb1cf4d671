/** Writes the reference of error codes from `errors.yaml` and the server's table. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { ERRORS, type ErrorRow, GrpcCode } from '../packages/contract/src/errors.ts';

type Explanation = { readonly cause: string; readonly remedy: string };

/** Maps the title of each section to its codes. */
export const EXPLANATIONS: Readonly<Record<string, Readonly<Record<string, Explanation>>>> = parse(
  readFileSync(new URL('./errors.yaml', import.meta.url), 'utf8'),
);

const HEAD = `<!-- Generated from openapi/errors.yaml by \`npm run generate\`. Do not edit it. -->

# Errors

Every failure has a stable code: \`code\` in a problem document of the [REST API](rest.md), and \`error.code\` in the
[SDK](sdk.md). Check the code and not the message, which says more about the single case. etcd's clients and \`musterd ctl\` get
the text and the gRPC status instead, so search this page for the text.

Each entry has the text, the statuses under \`/v1\` and over gRPC, the cause, and then the remedy. *Retryable* means that the same request may succeed later, but not that it had no effect:
the SDK marks a write that may have been applied as \`ambiguous\`. Requests that are refused before they reach the API have
no code: 403 and 421 for [web pages](access.md#web-pages), and 431 for [long headers](limits.md).
The SDK derives a code from the status of such a response, or of a proxy's.
`;

function formatRow({ text, http, grpc, retryable }: ErrorRow): string {
  const status = Object.entries(GrpcCode).find(([, number]) => number === grpc)?.[0];
  return `\`${text}\` (${http}, ${status}${retryable ? ', retryable' : ''})`;
}

export function formatErrorsPage(): string {
  const rows: Readonly<Record<string, ErrorRow | undefined>> = ERRORS;
  const sections = Object.entries(EXPLANATIONS).flatMap(([title, codes]) => [
    `## ${title}\n`,
    ...Object.entries(codes).map(([code, { cause, remedy }]) => {
      const facts = rows[code] ? `${formatRow(rows[code])}\n\n` : '';
      return `### \`${code}\`\n\n${facts}${cause}\n\n${remedy}\n`;
    }),
  ]);
  return [HEAD, ...sections].join('\n');
}
