/** Parses PEM leniently. It accepts surrounding text, any line endings or none, and a byte order mark. */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

export interface PemBlock {
  /** The text after BEGIN, such as `CERTIFICATE` or `EC PRIVATE KEY`. */
  readonly label: string;
  /** The block in the form that OpenSSL accepts. */
  readonly pem: string;
}

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----((?:(?!-----).)*)-----END \1-----/gs;
/** The headers of an encrypted key in OpenSSL's traditional format. An IV has 16 hex digits for DES and 32 for the others. */
const HEADERS = /^\s*Proc-Type:\s*4,ENCRYPTED\s*DEK-Info:\s*(DES[\w-]*,[\dA-F]{16}|[\w-]+,[\dA-F]{32})/i;

/** Splits PEM text into its blocks. Returns undefined if a block has no end, as in a half-written file. */
export function pemBlocks(bytes: Buffer): PemBlock[] | undefined {
  // Invalid bytes do no harm around the blocks, and spoil a block that has them.
  const decoded = new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8').decode(bytes);
  // Accept `\n` as two characters, as an environment variable may have it.
  const text = decoded.replaceAll(/\\[rn]/g, '\n');
  const blocks = Array.from(text.matchAll(BLOCK), ([, label = '', body = '']) => {
    const [headers = '', cipher] = HEADERS.exec(body) ?? [];
    const base64 = body.slice(headers.length).replaceAll(/[\s\\]/g, '');
    const head = cipher === undefined ? [] : ['Proc-Type: 4,ENCRYPTED', `DEK-Info: ${cipher}`, ''];
    return {
      label,
      pem: [`-----BEGIN ${label}-----`, ...head, ...(base64.match(/.{1,64}/g) ?? []), `-----END ${label}-----\n`].join('\n'),
    };
  });
  return blocks.length === text.split('-----BEGIN').length - 1 ? blocks : undefined;
}
