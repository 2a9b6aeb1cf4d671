/** The methods of the gRPC instance, with the number and the size of the messages in each response. */
export const METHODS = {
  unary: { messages: 1, bytes: 200 },
  small: { messages: 500, bytes: 100 },
  large: { messages: 16, bytes: 256 * 1024 },
};

export type Method = keyof typeof METHODS;

export const PREFIX_BYTES = 5;

/** Returns a message of that many bytes, behind gRPC's prefix. */
export function frameMessage(bytes: number): Buffer {
  const message = Buffer.alloc(PREFIX_BYTES + bytes);
  message.writeUInt32BE(bytes, 1);
  return message;
}
