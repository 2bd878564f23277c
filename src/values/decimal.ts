/** Exact decimal numbers. Nothing here rounds. */

/** The most digits, and the largest scale. PostgreSQL has the same limit. Converting longer numbers takes more than linear time. */
export const MAX_DIGITS = 1_000;
const MAX_BYTES = 416;
const SPELLING = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,5}))?$/;

/** The number `unscaled / 10^scale`. */
export class Decimal {
  readonly unscaled: bigint;
  /** The number of digits after the point, from 0 to {@link MAX_DIGITS}. */
  readonly scale: number;

  constructor(unscaled: bigint, scale: number) {
    this.unscaled = unscaled;
    this.scale = scale;
  }

  /** Reads `40.58`, `-.5` or `1e-7`. Returns undefined for anything else, and beyond {@link MAX_DIGITS}. */
  static parse(text: string): Decimal | undefined {
    const [, sign, whole = '', fraction = '', exponent = '0'] = (text.length <= 2 * MAX_DIGITS + 10 && SPELLING.exec(text)) || [];
    const digits = whole + fraction;
    return digits === '' ? undefined : Decimal.of(BigInt(sign + digits), fraction.length - Number(exponent));
  }

  /** Creates a decimal, also from a negative scale, as Java does. Returns undefined beyond {@link MAX_DIGITS}. */
  static of(unscaled: bigint, scale: number): Decimal | undefined {
    if (Math.abs(scale) > MAX_DIGITS) return undefined;
    const decimal = scale < 0 ? new Decimal(unscaled * 10n ** BigInt(-scale), 0) : new Decimal(unscaled, scale);
    return decimal.precision > MAX_DIGITS ? undefined : decimal;
  }

  /** Reads the unscaled value in two's complement, big-endian. Returns undefined beyond {@link MAX_DIGITS}. */
  static fromBytes(bytes: Uint8Array, scale: number): Decimal | undefined {
    return bytes.length > MAX_BYTES ? undefined : Decimal.of(BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toHex()}`)), scale);
  }

  /** The number of digits in the unscaled value. */
  get precision(): number {
    return String(this.unscaled).length - Number(this.unscaled < 0n);
  }

  /** Returns the same number with another scale, or undefined if that would lose a digit. */
  withScale(scale: number): Decimal | undefined {
    if (scale === this.scale) return this;
    const factor = 10n ** BigInt(Math.abs(scale - this.scale));
    if (scale > this.scale) return new Decimal(this.unscaled * factor, scale);
    return this.unscaled % factor === 0n ? new Decimal(this.unscaled / factor, scale) : undefined;
  }

  /** Compares by numeric value, whatever the scales. Returns -1, 0 or 1. */
  compare(other: Decimal): number {
    const left = this.unscaled * 10n ** BigInt(other.scale);
    const right = other.unscaled * 10n ** BigInt(this.scale);
    return left < right ? -1 : Number(left > right);
  }

  /** Returns the unscaled value in two's complement, big-endian, in at least `size` bytes. */
  toBytes(size = 1): Uint8Array {
    const bits = (this.unscaled < 0n ? ~this.unscaled : this.unscaled).toString(2).length + 1;
    const bytes = new Uint8Array(Math.max(size, Math.ceil(bits / 8)));
    let rest = this.unscaled;
    for (let at = bytes.length - 1; at >= 0; at--, rest >>= 8n) bytes[at] = Number(rest & 0xffn);
    return bytes;
  }

  /** Formats the number like `-0.50`: without an exponent, and with all the digits of its scale. */
  toString(): string {
    const { unscaled, scale } = this;
    if (scale === 0) return String(unscaled);
    const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0');
    return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
  }
}
