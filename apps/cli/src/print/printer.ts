import { printable } from '@muster/base';
import { FORMATS, type Format, type Globals } from '../flags/globals.ts';
import { CommandFailure, Exit } from '../process/failure.ts';
import type { Io } from '../process/io.ts';
import { type GoValue, goJson } from './go-text.ts';
import type { TableView } from './table.ts';

/** Pieces of output, written in order. */
export type OutputParts = readonly (string | Uint8Array)[];

/** Formats a row for the simple format. Cells are escaped, since a newline in untrusted text could forge a row. */
export const rowText = (cells: readonly string[]): string => `${cells.map(printable).join(', ')}\n`;

/** A message of etcd's protocol: its name, and its fields under their proto names. */
export type MessageView = { readonly name: string; readonly fields: { readonly [name: string]: GoValue } };

/** One result in every format that it supports. Without `json`, the fields of `message` are printed. */
export type PrintView = {
  simple(style: SimpleStyle): OutputParts;
  fields?(): OutputParts;
  json?(): GoValue;
  message?(): MessageView;
  table?(): TableView;
  /** Prints the column names in pipes too. By default only terminals get them, so scripts see etcdctl's output. */
  readonly named?: true;
};

/** A result of one of Muster's own commands that is a table in every format but JSON. */
export function listView(head: TableView['head'], rows: TableView['rows'], json: () => GoValue): PrintView {
  return { named: true, simple: () => rows.map(rowText), json, table: () => ({ head, rows }) };
}

export type SimpleStyle = { readonly hex: boolean };

export type Printer = { readonly format: Format; print(view: PrintView): Promise<void> };

export function checkedFormat(globals: Globals, supported: readonly Format[]): Format {
  const format = globals['write-out'] as Format;
  if (!FORMATS.includes(format)) {
    throw new CommandFailure('unsupported output format', Exit.BAD_FEATURE);
  }
  if (!supported.includes(format)) {
    throw new CommandFailure(`${format} not supported as output format`, Exit.BAD_FEATURE);
  }
  return format;
}

export function printerFor(format: Format, hex: boolean, io: Io): Printer {
  return {
    format,
    async print(view) {
      if (format === 'simple' && view.table && (view.named || io.outIsTerminal)) {
        io.out(`${view.table().head.join(', ')}\n`);
      }
      write(io, await rendered(view, format, hex));
      await io.drained();
    },
  };
}

async function rendered(view: PrintView, format: Format, hex: boolean): Promise<OutputParts> {
  if (format === 'simple') return view.simple({ hex });
  if (format === 'fields' && view.fields) return view.fields();
  if (format === 'json') {
    const value = view.json?.() ?? view.message?.().fields;
    if (value !== undefined) return [goJson(value), '\n'];
  }
  if (format === 'table' && view.table) {
    const { formatTable } = await import('./table.ts');
    return [formatTable(view.table())];
  }
  if (format === 'protobuf' && view.message) {
    const { encodeMessage } = await import('@muster/etcd/by-name');
    const { name, fields } = view.message();
    return [encodeMessage(name, fields)];
  }
  throw new CommandFailure(`${format} not supported as output format`, Exit.BAD_FEATURE);
}

function write(io: Io, text: OutputParts): void {
  if (text.length === 0) return;
  io.out(text.every((part) => typeof part === 'string') ? text.join('') : joined(text));
}

function joined(text: OutputParts): Uint8Array {
  return Buffer.concat(text.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
}
