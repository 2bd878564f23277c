/**
 * Decides whether a machine's own AWS identity, or a role, may be used, and to which endpoints requests that are signed with it may go.
 * Workers and brokers share these rules.
 */

/** The operator's limits on how the machine's AWS credentials may be used. */
export interface AwsLimits {
  /** True if the machine's own AWS identity may be used. */
  readonly allowsIdentity: boolean;
  /** The ARNs of the roles that may be assumed. An entry that ends with `*` matches as a prefix. */
  readonly roles: readonly string[];
  /** The endpoints that are allowed besides AWS's own services. Each is `HOST:PORT`, and may begin with `*.`. */
  readonly endpoints: readonly string[];
}

/** A requested use of an AWS login: the endpoint, the region, and the role to assume, if any. */
export interface AwsUse {
  readonly host: string;
  readonly port: number;
  /** Whether TLS checks the host's name against the public authorities. */
  readonly isVerified: boolean;
  readonly region: string;
  readonly role?: { readonly arn: string } | undefined;
}

const REGION = '[a-z]{2,4}(?:-[a-z]+)+-\\d+';
const IS_REGION = new RegExp(`^${REGION}$`);
/**
 * The host patterns of AWS's own services, whose requests only Amazon reads. The domain amazonaws.com alone proves nothing, because anybody
 * can have a name below it for a machine or a gateway.
 */
const SERVICES = [
  `(?:[a-z\\d.-]+\\.)?s3(?:-fips|-accelerate)?(?:\\.dualstack)?(?:\\.${REGION})?`,
  `sqs(?:-fips)?\\.${REGION}`,
  `(?:${REGION}\\.)?queue`,
  `[a-z\\d.-]+\\.kafka(?:-serverless)?\\.${REGION}`,
];
const IS_SERVICE = new RegExp(`^(?:${SERVICES.join('|')})\\.amazonaws\\.com(?:\\.cn)?$`);

/** Whether the text has the form of an AWS region. It must be checked, because the region becomes part of the host name of STS. */
export function isAwsRegion(text: string): boolean {
  return IS_REGION.test(text);
}

/**
 * Returns the part of the requested use that the limits forbid, or undefined if the use is allowed. `login` means the role to assume, or
 * the machine's own identity if no role is requested.
 */
export function forbiddenPart({ allowsIdentity, roles, endpoints }: AwsLimits, use: AwsUse): 'login' | 'region' | 'endpoint' | undefined {
  const { port, isVerified, region, role } = use;
  const coversRole = (each: string) => (each.endsWith('*') ? role?.arn.startsWith(each.slice(0, -1)) : each === role?.arn);
  if (role === undefined ? !allowsIdentity : !roles.some(coversRole)) return 'login';
  if (!isAwsRegion(region)) return 'region';
  const host = use.host.toLowerCase();
  const endpoint = `${host}:${port}`;
  const coversEndpoint = (each: string) => (each.startsWith('*.') ? endpoint.endsWith(each.slice(1)) : each === endpoint);
  return (isVerified && IS_SERVICE.test(host)) || endpoints.some((each) => coversEndpoint(each.toLowerCase())) ? undefined : 'endpoint';
}
