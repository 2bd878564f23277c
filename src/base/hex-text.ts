/** Converts between bytes and hexadecimal text. */

/** Formats bytes as pairs of digits with a space between them. */
export function toHex(bytes: Uint8Array): string {
  return bytes.toHex().replaceAll(/..(?!$)/g, '$& ');
}

/** Parses hex bytes. It accepts spaces, colons, commas, either case and `0x`, and returns undefined for anything incomplete. */
export function fromHex(text: string): Uint8Array | undefined {
  const words = text.split(/[\s:,]+/).map((word) => word.replace(/^0x/i, ''));
  if (words.some((word) => word.length % 2 === 1 || /[^\da-f]/i.test(word))) return undefined;
  return Uint8Array.fromHex(words.join(''));
}

/** Formats lines of position, bytes and printable characters, like `hexdump -C`. */
export function hexDump(bytes: Uint8Array, perLine = 16): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += perLine) {
    const line = bytes.subarray(at, at + perLine);
    const characters = Array.from(line, (byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.')).join('');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${toHex(line).padEnd(3 * perLine - 1)}  ${characters}`);
  }
  return lines.join('\n');
}
