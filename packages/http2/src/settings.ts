/** Reads and writes the payload of SETTINGS frames (RFC 9113, section 6.5). */
import { protocolError, SETTING_BYTES } from './frame-reader.ts';
import { ConnectionError, Http2Code, PAYLOAD_BYTES_MAX, Setting, UINT31_MAX } from './protocol.ts';

const FRAME_SIZE_MAX = 2 ** 24 - 1;

/** The peer's settings that change what this side sends. */
type PeerSettings = {
  initialWindowSize?: number;
  headerTableSize?: number;
  maxConcurrentStreams?: number;
  maxHeaderListSize?: number;
};

/** Throws `ConnectionError` for a value that is out of range. */
export function readSettings(payload: Buffer): PeerSettings {
  const settings: PeerSettings = {};
  for (let at = 0; at < payload.length; at += SETTING_BYTES) {
    const id = payload.readUInt16BE(at);
    const value = payload.readUInt32BE(at + 2);
    if (id === Setting.HEADER_TABLE_SIZE) settings.headerTableSize = value;
    if (id === Setting.MAX_CONCURRENT_STREAMS) settings.maxConcurrentStreams = value;
    if (id === Setting.MAX_HEADER_LIST_SIZE) settings.maxHeaderListSize = value;
    if (id === Setting.ENABLE_PUSH && value > 1) throw protocolError('SETTINGS_ENABLE_PUSH must be 0 or 1');
    if (id === Setting.MAX_FRAME_SIZE && (value < PAYLOAD_BYTES_MAX || value > FRAME_SIZE_MAX))
      throw protocolError('SETTINGS_MAX_FRAME_SIZE is out of range');
    if (id !== Setting.INITIAL_WINDOW_SIZE) continue;
    if (value > UINT31_MAX) throw windowOverflow();
    settings.initialWindowSize = value;
  }
  return settings;
}

export function writeSettings(settings: readonly (readonly [id: number, value: number])[]): Buffer {
  const payload = Buffer.allocUnsafe(settings.length * SETTING_BYTES);
  for (const [i, [id, value]] of settings.entries()) {
    payload.writeUInt16BE(id, i * SETTING_BYTES);
    payload.writeUInt32BE(value, i * SETTING_BYTES + 2);
  }
  return payload;
}

export const windowOverflow = () =>
  new ConnectionError(Http2Code.FLOW_CONTROL_ERROR, 'a window exceeds 2^31-1');
