/**
 * Limits on the broker's files and cloud identity that links may use. They can be set only in the broker's file, because whoever may create
 * a link also chooses where it connects.
 */
import type { AwsLimits } from '../../contracts/aws-limits.ts';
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
    type: 'enum',
    values: ['true', 'false'],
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

type Key = (typeof linkLimitKeys)[number]['key'];

/** Which of the broker's secret files and AWS identities a cluster link may use. */
export interface LinkLimits {
  readonly secretsDirectory: string | undefined;
  readonly aws: AwsLimits;
}

export function linkLimits(text: (key: Key) => string | undefined, list: (key: Key) => readonly string[]): LinkLimits {
  return {
    secretsDirectory: text('flotilla.link.secrets.dir'),
    aws: {
      allowsIdentity: text('flotilla.link.aws.allow.identity') === 'true',
      roles: list('flotilla.link.aws.allowed.roles'),
      endpoints: list('flotilla.link.aws.allowed.endpoints'),
    },
  };
}
