/** Java's spelling of floats. It gives way to `java/numbers.ts`. */
function spelled(value: number, shortest: number): string {
  if (!Number.isFinite(value)) return String(value);
  if (value === 0) return Object.is(value, -0) ? '-0.0' : '0.0';
  if (Math.abs(value) >= 1e-3 && Math.abs(value) < 1e7) return Number.isInteger(shortest) ? `${shortest}.0` : String(shortest);
  const [digits = '', exponent] = shortest.toExponential().split('e');
  return `${digits.includes('.') ? digits : `${digits}.0`}E${Number(exponent)}`;
}

export function doubleText(value: number): string {
  return spelled(value, value);
}

export function floatText(value: number): string {
  for (let digits = 1; digits < 9; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return spelled(value, short);
  }
  return spelled(value, Number(value.toPrecision(9)));
}
