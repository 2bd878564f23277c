/** Base64 with padding (RFC 4648, section 4), without Node's Buffer. */
const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

const CODES = Uint8Array.from(DIGITS, (digit) => digit.charCodeAt(0));
const PADDING = 0x3d;
/**
 * The number of input bytes that are encoded before the result is appended to the string. Appending one character at a time would cost 32
 * bytes of memory per character.
 */
const PIECE = 3 * 1024;

export function toBase64(bytes: Uint8Array): string {
  let text = '';
  for (let start = 0; start < bytes.length; start += PIECE) {
    const codes: number[] = [];
    for (let at = start; at < Math.min(start + PIECE, bytes.length); at += 3) {
      const bits = ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0);
      for (let digit = 0; digit < 4; digit++)
        codes.push(at + digit > bytes.length ? PADDING : (CODES[(bits >> (18 - 6 * digit)) & 63] ?? 0));
    }
    text += String.fromCharCode(...codes);
  }
  return text;
}

/** The value of each ASCII character as a digit, or -1. */
const VALUES = Int8Array.from({ length: 128 }, (_, code) => DIGITS.indexOf(String.fromCharCode(code)));

/** Decodes padded base64, and returns undefined for any other text. Node's decoder would skip what it cannot read. */
export function fromBase64(text: string): Uint8Array | undefined {
  return text.length % 4 === 0 ? decode(text) : undefined;
}

/**
 * Like {@link fromBase64}, but also accepts missing padding, the digits of base64url, and indented lines. A space inside a line is refused,
 * because such a text is most likely plain words.
 */
export function fromLenientBase64(text: string): Uint8Array | undefined {
  const joined = () =>
    text
      .split(/[\r\n]/)
      .map((line) => line.trim())
      .join('');
  return decode(text) ?? decode(joined().replaceAll('-', '+').replaceAll('_', '/'));
}

function decode(text: string): Uint8Array | undefined {
  const length = text.length - (text.endsWith('==') ? 2 : Number(text.endsWith('=')));
  const left = length % 4;
  if (left === 1) return undefined;
  const bytes = new Uint8Array(Math.floor((length * 3) / 4));
  let to = 0;
  for (let at = 0; at < length - left; at += 4) {
    const bits = bitsAt(text, at);
    if (bits < 0) return undefined;
    bytes[to++] = bits >> 16;
    bytes[to++] = bits >> 8;
    bytes[to++] = bits;
  }
  if (left === 0) return bytes;
  const bits = bitsAt(`${text.slice(length - left, length)}AA`, 0);
  bytes[to] = bits >> 16;
  if (left === 3) bytes[to + 1] = bits >> 8;
  return bits < 0 ? undefined : bytes;
}

/** Returns the 24 bits of four digits, or a negative number if one of them is no digit. */
function bitsAt(text: string, at: number): number {
  return (digitAt(text, at) << 18) | (digitAt(text, at + 1) << 12) | (digitAt(text, at + 2) << 6) | digitAt(text, at + 3);
}

function digitAt(text: string, at: number): number {
  return VALUES[text.charCodeAt(at)] ?? -1;
}
