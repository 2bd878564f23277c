import { createHash } from 'node:crypto';

/** A UUID of version 3, as Java's `UUID.nameUUIDFromBytes` makes it. It is Debezium's placeholder in an array of UUIDs. */
export function nameUuidOf(bytes: Buffer): string {
  const hash = createHash('md5').update(bytes).digest();
  hash.writeUInt8((hash.readUInt8(6) & 0x0f) | 0x30, 6);
  hash.writeUInt8((hash.readUInt8(8) & 0x3f) | 0x80, 8);
  return hash.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
