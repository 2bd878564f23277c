/**
 * Limits on the broker's files and cloud identity that links may use. They can be set only in the broker's file, because whoever may create
 * a link also chooses where it connects.
 */

import type { AwsLimits } from '../../contracts/aws-limits.ts';
import { type ParsedSettings, readerOf } from './fields.ts';
import type { ConfigKey } from './value.ts';

export const linkLimitKeys = [
  {
    key: 'flotilla.link.secrets.dir',
    type: 'string',
    default: undefined,
    dynamic: false,
    doc: 'The only directory from which links may read passwords and keystores. Whoever may create a link can send its files anywhere.',
  },
  {
    key: 'flotilla.link.aws.allow.identity',
    type: 'boolean',
    default: 'false',
    dynamic: false,
    doc: "Whether a link without an access key may log in to MSK with this broker's own identity in AWS.",
  },
  {
    key: 'flotilla.link.aws.allowed.roles',
    type: 'list',
    default: undefined,
    dynamic: false,
    doc: 'The ARNs of the roles that links may assume with that identity. An entry may end with `*`.',
  },
  {
    key: 'flotilla.link.aws.allowed.endpoints',
    type: 'list',
    default: undefined,
    dynamic: false,
    doc: "Where links may use that identity and those roles besides MSK's own names, as `HOST:PORT` or `*.DOMAIN:PORT`.",
  },
] as const satisfies readonly ConfigKey[];

/** Which of the broker's secret files and AWS identities a cluster link may use. */
export type LinkLimits = ReturnType<typeof linkLimits>;

export function linkLimits(parsed: ParsedSettings) {
  const read = readerOf(linkLimitKeys, parsed);
  const aws: AwsLimits = {
    allowsIdentity: read('flotilla.link.aws.allow.identity'),
    roles: read('flotilla.link.aws.allowed.roles') ?? [],
    endpoints: read('flotilla.link.aws.allowed.endpoints') ?? [],
  };
  return { secretsDirectory: read('flotilla.link.secrets.dir'), aws };
}
