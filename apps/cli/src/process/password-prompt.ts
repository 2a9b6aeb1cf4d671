import type { Readable } from 'node:stream';
import { ByteCollector } from '@muster/base';
import { CommandFailure } from './failure.ts';
import { decodeInput } from './input-file.ts';
import type { Io } from './io.ts';

/** Reads a line without echo, or the next line of piped input. The prompt goes to stdout, as in etcdctl. */
export async function readPassword(prompt: string, io: Io): Promise<string> {
  io.out(prompt);
  const terminal = io.stdin as Readable as NodeJS.ReadStream;
  if (!terminal.isTTY) {
    const line = await firstLine(io);
    io.out('\n');
    return line;
  }
  terminal.setRawMode(true);
  try {
    return await typed(terminal);
  } finally {
    terminal.setRawMode(false);
    terminal.pause();
    io.out('\n');
  }
}

/** Reads one line without its line ending, and leaves the rest of the input unread. */
export async function firstLine({ stdin }: Io): Promise<string> {
  const text = new ByteCollector();
  for await (const part of stdin.iterator({ destroyOnReturn: false })) {
    const chunk = Buffer.from(part as Uint8Array);
    const end = chunk.indexOf('\n');
    text.push(end < 0 ? chunk : chunk.subarray(0, end));
    if (end < 0) continue;
    if (end + 1 < chunk.length) stdin.unshift(chunk.subarray(end + 1));
    break;
  }
  return decodeInput(text.bytes).replace(/\r$/, '');
}

async function typed(terminal: NodeJS.ReadStream): Promise<string> {
  let text = '';
  for await (const chunk of terminal.iterator({ destroyOnReturn: false })) {
    for (const letter of String(chunk)) {
      if (letter === '\r' || letter === '\n' || letter === '\x04') return text;
      if (letter === '\x03') throw new CommandFailure('interrupted', 130);
      text = letter === '\x7f' || letter === '\b' ? text.slice(0, -1) : text + letter;
    }
  }
  return text;
}
