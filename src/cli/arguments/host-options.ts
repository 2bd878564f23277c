/** Parsers of hosts and names that go into certificates. Each refuses with what would be right. */
import { domainToASCII } from 'node:url';
import { InvalidArgumentError } from 'commander';
import { quoted, unquoted } from '../../base/shown.ts';
import { addressBytes, plainAddress } from '../../security/address.ts';
import { integer, names } from './options.ts';

export interface GivenHost {
  /** A name in lower case or an IP address, without brackets. */
  readonly host: string;
  readonly port: number | undefined;
}

/** Java refuses an underscore in the name of a server. A last label of digits alone is a mistyped address. */
const DNS_NAME = /^(?=.{1,253}$)(?:[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?\.)*(?!\d+$)[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;

/** Collects `host[:port],…`. An IPv6 address with a port has brackets. */
export function hosts(text: string, previous: readonly GivenHost[] = []): readonly GivenHost[] {
  const given = names(unquoted(text)).map((item) => {
    const [, host = item, port] = /^(\[.*\]|[^:]*):([^:/]*)$/.exec(item) ?? [];
    return { host: hostName(host), port: port === undefined ? undefined : integer(1, 65_535)(port) };
  });
  return [...previous, ...given];
}

/** Collects names for a certificate. A name may start with `*.`, and may hold `{id}`. */
export function certificateNames(text: string, previous: readonly string[] = []): readonly string[] {
  const given = names(unquoted(text)).map((item) => {
    const [, wildcard = '', rest = item] = /^(\*\.)(.+\..+)$/.exec(item) ?? [];
    const name = hostName(rest.replaceAll('{id}', '1'));
    if (wildcard !== '' && addressBytes(name) !== undefined) throw new InvalidArgumentError('An IP address takes no wildcard.');
    return wildcard + (rest.includes('{id}') ? rest.toLowerCase() : name);
  });
  return [...previous, ...given];
}

function hostName(text: string): string {
  const bytes = addressBytes(text);
  if (bytes?.every((byte) => byte === 0))
    throw new InvalidArgumentError(`${text} is every address of a machine. Give the name or address that others reach it at.`);
  if (bytes !== undefined) return bytes.length === 4 ? bytes.join('.') : new URL(`http://[${plainAddress(text)}]`).hostname.slice(1, -1);
  const name = (/^[ -~]*$/.test(text) ? text.toLowerCase() : domainToASCII(text)).replace(/\.$/, '');
  if (DNS_NAME.test(name)) return name;
  throw new InvalidArgumentError(`${quoted(text)} is no host name or IP address: ${hint(text)}.`);
}

function hint(text: string): string {
  if (text.includes('://')) return `leave out ${text.slice(0, text.indexOf('://') + 3)}`;
  if (/[;\s]/.test(text)) return 'put commas between several';
  if (text.includes('*')) return 'only --names takes a wildcard, as in *.example.com';
  if (/:\d+$/.test(text)) return 'leave out the port';
  return 'use letters, digits, hyphens and dots';
}

/** A user's name that needs no escape in any client's configuration, or in a certificate. */
export function plainUserName(text: string): string {
  if (text === 'ANONYMOUS') throw new InvalidArgumentError('That name stands for everybody who has not logged in. Choose another.');
  if (/^\w[\w.@-]{0,63}$/.test(text)) return text;
  const advice = /^User:/i.test(text)
    ? 'Leave out User:.'
    : 'Give at most 64 letters, digits and . _ @ -, starting with a letter or digit.';
  throw new InvalidArgumentError(advice);
}

/** The name of a namespace or of a Helm release. */
export function kubernetesName(text: string): string {
  if (/^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/.test(text)) return text;
  throw new InvalidArgumentError('Give at most 63 lower-case letters, digits and hyphens.');
}
