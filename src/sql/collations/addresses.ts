/** The order of PostgreSQL's `inet` and `cidr`: by family, then by network, then by the length of the mask, and then by address. */

/** Returns a key that sorts as the address does, and is equal for its spellings. Returns undefined if the text is no address. */
export function addressKey(text: string): string | undefined {
  const [, address = '', mask] = /^([\da-f:.]{2,45})(?:\/(\d{1,3}))?$/i.exec(text) ?? [];
  const bits = address.includes(':') ? ipv6Bits(address) : ipv4Bits(address);
  if (bits === undefined || Number(mask) > bits.length) return undefined;
  // The slash sorts before the digits, so a network comes before the smaller ones in it.
  return `${bits.length === 32 ? 4 : 6}${bits.slice(0, Number(mask ?? bits.length))}/${bits}`;
}

function ipv4Bits(address: string): string | undefined {
  const parts = address.split('.');
  const isValid = parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) < 256);
  return isValid ? parts.map((part) => Number(part).toString(2).padStart(8, '0')).join('') : undefined;
}

function ipv6Bits(address: string): string | undefined {
  const groupBits = (group: string) =>
    /^[\da-f]{1,4}$/i.test(group) ? Number.parseInt(group, 16).toString(2).padStart(16, '0') : (ipv4Bits(group) ?? '?');
  const halves = address.split('::').map((half) => (half === '' ? '' : half.split(':').map(groupBits).join('')));
  const [head = '', tail] = halves;
  const bits = tail === undefined ? head : head + tail.padStart(128 - head.length, '0');
  return halves.length <= 2 && /^[01]{128}$/.test(bits) ? bits : undefined;
}
