/** The setting that says which brokers fail together: part of the table in keys.ts. */

import { FlotillaError } from '../../base/errors.ts';
import { isMachineName, machineName } from '../../base/failure-domains.ts';
import type { ConfigKey } from './value.ts';

export const machineKeys = [
  {
    key: 'broker.machine',
    type: 'string',
    default: undefined,
    dynamic: false,
    doc: 'Failure domain below the rack: brokers with the same name fail together, and share no partition. Empty: a machine of its own.',
  },
] as const satisfies readonly ConfigKey[];

/** Errors: INVALID_CONFIG. */
export function machineOf(text: string | undefined): string | undefined {
  const name = machineName(text ?? '');
  if (name === '') return undefined;
  if (isMachineName(name)) return name;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `broker.machine is ${text}, which is not a name. Use up to 255 letters, digits and . _ : - without quotes, such as the host name.`,
  );
}
