/** What was written in a `.env` keeps its spelling. Shells, Compose and the dotenv libraries disagree about escapes, so nothing else gets one. */

import { DEPTH_MAX } from '../syntax/limits.ts';
import { ConfigTextError, describeField } from '../syntax/mistake.ts';
import {
  findIndent,
  findRemarkEnd,
  insertAt,
  insertComments,
  insertLines,
  joinLines,
  removeSpan,
  type Splice,
} from '../syntax/splices.ts';
import {
  type FieldSpan,
  findSpelling,
  listComments,
  type SyntaxField,
  type SyntaxNode,
  type SyntaxTree,
} from '../syntax/syntax.ts';
import { type Assignment, listAssignments, listLines } from './assignments.ts';
import { toText } from './variables.ts';

const PLAIN = /^[\w.,:/@%+-]*$/;

/** Some readers take two backslashes for one, or a last one for an escape of the quote. Some drop a carriage return. */
const UNSAFE_IN_SINGLE_QUOTES = /['\r]|\\(?:\\|$)/;
const UNSAFE_IN_DOUBLE_QUOTES = /["\\$`\r]/;

export function writeEnv(merged: SyntaxNode, layers: readonly SyntaxNode[]): string {
  const order = new Order(listAssignments(merged, layers));
  return joinLines(order.takeRest().flatMap(writeLines));
}

/** A value takes the place of the one that it replaces, and a line moves up if a value there refers to it. */
export function editEnv(
  { text, documents }: SyntaxTree,
  merged: SyntaxNode,
  layers: readonly SyntaxNode[],
): Splice[] {
  const assignments = listAssignments(merged, layers);
  const order = new Order(assignments);
  const byNode = new Map(assignments.map((assignment) => [assignment.field.node, assignment]));
  const finals = new Map(
    assignments.filter(({ isFinal }) => isFinal).map((assignment) => [assignment.name, assignment]),
  );
  const lines = listLines(documents[0].node);
  const lastLines = new Map(lines);

  const splices = lines.flatMap(([name, old]): Splice[] => {
    const own = byNode.get(old.node);
    const isLast = lastLines.get(name) === old;
    const wanted = isLast ? finals.get(name) : own;
    const due = wanted ? order.take(wanted) : [];
    const place = old.place as FieldSpan;
    if (due.length === 0) return [removeSpan(text, place)];

    const before = joinLines(due.slice(0, -1).flatMap(writeLines));
    const moved =
      before === '' ? [] : [insertAt(place.start - (findIndent(text, place.start)?.length ?? 0), before)];
    return wanted?.field.node === old.node
      ? moved
      : [...moved, ...replaceValue(text, old, wanted as Assignment)];
  });
  return [...splices, ...insertLines(text, text.length, order.takeRest().flatMap(writeLines))];
}

function replaceValue(text: string, old: SyntaxField, now: Assignment): Splice[] {
  const { start, valueStart, end } = old.place as FieldSpan;
  const isApart = findRemarkEnd(text, end) !== undefined && text[end] !== '#';
  const isNewExport = writeName(now).length > (old.key as string).length;
  return [
    ...insertComments(text, old, listComments(now.field, 'env')),
    ...(isNewExport ? [insertAt(start, 'export ')] : []),
    { start: valueStart, end, text: writeValue(now) + (isApart ? '' : '\n') },
  ];
}

/** Hands out each assignment once, after all that a reader who goes from top to bottom must have seen before it. */
class Order {
  /** The assignments that are needed and not yet taken, each with those that must come before it. */
  readonly #waiting = new Map<Assignment, Assignment[]>();

  constructor(assignments: readonly Assignment[]) {
    const finalRanks = new Map(assignments.map(({ name, field }) => [name, field.node.origin.rank]));
    const needed = new Set(
      assignments.filter(({ name, field }) => finalRanks.get(name) === field.node.origin.rank),
    );
    const readers = new Map<Assignment, Assignment[]>();
    for (const assignment of needed) {
      for (const referent of assignment.referents.values()) {
        needed.add(referent);
        if (!readers.has(referent)) readers.set(referent, []);
        readers.get(referent)?.push(assignment);
      }
    }

    const latest = new Map<string, Assignment>();
    for (const assignment of assignments.filter((assignment) => needed.has(assignment))) {
      const previous = latest.get(assignment.name);
      const outdated = previous ? [previous, ...(readers.get(previous) ?? [])] : [];
      this.#waiting.set(assignment, [...outdated, ...assignment.referents.values()]);
      latest.set(assignment.name, assignment);
    }
  }

  /** Returns nothing if the assignment has been taken or is not needed. Otherwise it is the last of the result. */
  take(assignment: Assignment, depth = 0): Assignment[] {
    const earlier = this.#waiting.get(assignment);
    if (!earlier) return [];
    if (depth > DEPTH_MAX)
      throw new ConfigTextError(`${describeField(assignment.path)} refers to too much through \${NAME}`);

    this.#waiting.delete(assignment);
    return [...earlier.flatMap((other) => this.take(other, depth + 1)), assignment];
  }

  takeRest(): Assignment[] {
    return [...this.#waiting.keys()].flatMap((assignment) => this.take(assignment));
  }
}

function writeLines(assignment: Assignment): string[] {
  return [...listComments(assignment.field, 'env'), `${writeName(assignment)}=${writeValue(assignment)}`];
}

function writeName({ name, field }: Assignment): string {
  return field.key === `export ${name}` && field.origin.format === 'env' ? field.key : name;
}

function writeValue(assignment: Assignment): string {
  const { node } = assignment.field;
  const spelling = node.kind === 'scalar' ? findSpelling(node, 'env') : undefined;
  if (spelling !== undefined) return spelling;

  const value = toText(assignment);
  if (PLAIN.test(value)) return value;
  if (!UNSAFE_IN_SINGLE_QUOTES.test(value)) return `'${value}'`;
  if (!UNSAFE_IN_DOUBLE_QUOTES.test(value)) return `"${value}"`;

  throw new ConfigTextError(
    `${describeField(assignment.path)} has characters on which the readers of .env files disagree: deliver it as variables, or in another format`,
  );
}
