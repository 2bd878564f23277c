/** Reads base64 (RFC 4648) that may be invalid. `Uint8Array.fromBase64` alone skips spaces, and so would accept plain words. */

/** Decodes padded base64, and returns undefined for any other text. */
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
  const digits = text.slice(0, text.length - (text.endsWith('==') ? 2 : Number(text.endsWith('='))));
  return digits.length % 4 === 1 || /[^A-Za-z0-9+/]/.test(digits) ? undefined : Uint8Array.fromBase64(digits);
}
