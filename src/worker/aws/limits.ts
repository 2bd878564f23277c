/** Enforces the keys `flotilla.connect.aws.*`: whose keys a connector gets, and where it may send what it signs with them. */
import { quoted } from '../../base/format-value.ts';
import { type AwsKeyRequest, type AwsRole, ConnectorError } from '../../connect/index.ts';

export interface AwsLimits {
  readonly allowsIdentity: boolean;
  /** An entry may end with `*`. */
  readonly roles: readonly string[];
  /** Each is `HOST:PORT`, and may begin with `*.`. */
  readonly endpoints: readonly string[];
}

const REGION = '[a-z]{2,4}(?:-[a-z]+)+-\\d+';
const IS_REGION = new RegExp(`^${REGION}$`);
/** Anybody can have a name below amazonaws.com, for a machine or a gateway. Only Amazon reads the requests to these. */
const SERVICES = [
  `(?:[a-z\\d.-]+\\.)?s3(?:-fips|-accelerate)?(?:\\.dualstack)?(?:\\.${REGION})?`,
  `sqs(?:-fips)?\\.${REGION}`,
  `(?:${REGION}\\.)?queue`,
  `[a-z\\d.-]+\\.kafka(?:-serverless)?\\.${REGION}`,
];
const IS_SERVICE = new RegExp(`^(?:${SERVICES.join('|')})\\.amazonaws\\.com(?:\\.cn)?$`);

/** @throws ConnectorError */
export function checkAwsRequest({ allowsIdentity, roles, endpoints }: AwsLimits, request: AwsKeyRequest): void {
  const { port, isVerified, region, role } = request;
  const coversRole = (each: string) => (each.endsWith('*') ? role?.arn.startsWith(each.slice(0, -1)) : each === role?.arn);
  if (role === undefined ? !allowsIdentity : !roles.some(coversRole)) throw refusalOf(role);
  // It becomes a part of the name of STS.
  if (!IS_REGION.test(region)) throw new ConnectorError(`${quoted(region)} is not a region of AWS. Write it as eu-central-1.`);
  const host = request.host.toLowerCase();
  const endpoint = `${host}:${port}`;
  const coversEndpoint = (each: string) => (each.startsWith('*.') ? endpoint.endsWith(each.slice(1)) : each === endpoint);
  if ((isVerified && IS_SERVICE.test(host)) || endpoints.some((each) => coversEndpoint(each.toLowerCase()))) return;
  throw new ConnectorError(
    `The worker's identity and its roles are used only for Amazon's S3, SQS and MSK, over TLS with the public authorities, and not for ` +
      `${quoted(endpoint)}. The worker's operator can add it to flotilla.connect.aws.allowed.endpoints.`,
  );
}

export function refusalOf(role: AwsRole | undefined): ConnectorError {
  return new ConnectorError(
    role === undefined
      ? "Connectors may not use the worker's identity in AWS. Set aws.access.key.id and aws.secret.access.key, or ask the worker's " +
          'operator to set flotilla.connect.aws.allow.identity=true.'
      : `Connectors may not assume the role ${role.arn}. The worker's operator can add it to flotilla.connect.aws.allowed.roles.`,
  );
}
