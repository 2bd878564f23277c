/** How to reach a cluster and log in: what flags, variables and profiles can say. */
import type { Secret } from '../../base/secret.ts';

/** Files are named by their paths. A profile holds no secret. */
export interface Profile {
  readonly bootstrap?: string | undefined;
  readonly tls?: boolean | undefined;
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
  readonly tokenFile?: string | undefined;
  readonly clientId?: string | undefined;
  readonly allowPlaintext?: boolean | undefined;
}

/** Only variables can hold the secrets themselves. */
export interface Settings extends Profile {
  readonly password?: Secret | undefined;
  readonly token?: Secret | undefined;
}

export interface Flags extends Profile {
  readonly profile?: string | undefined;
}

export const fileKeys = ['ca', 'cert', 'key', 'passwordFile', 'tokenFile'] as const;
export const profileKeys = [
  'bootstrap',
  'tls',
  'ca',
  'cert',
  'key',
  'user',
  'passwordFile',
  'tokenFile',
  'clientId',
  'allowPlaintext',
] as const;

/** Undefined: the text is neither yes nor no. */
export function truthOf(text: string): boolean | undefined {
  if (/^(?:true|yes|on|1)$/i.test(text)) return true;
  return /^(?:false|no|off|0)$/i.test(text) ? false : undefined;
}
