/**
 * Enforces the settings `flotilla.connect.aws.*`: which AWS credentials a connector may get, and to which endpoints it may send the
 * requests that it signs with them.
 */

import { quoted } from '../../base/format-value.ts';
import { type AwsKeyRequest, type AwsRole, ConnectorError } from '../../connect/index.ts';
import { type AwsLimits, forbiddenPart } from '../../contracts/aws-limits.ts';

export type { AwsLimits };

/** Checks that the operator allows a request's identity or role, region and endpoint. @throws ConnectorError */
export function checkAwsRequest(limits: AwsLimits, request: AwsKeyRequest): void {
  const { host, port, region, role } = request;
  const part = forbiddenPart(limits, request);
  if (part === undefined) return;
  if (part === 'login') throw refusalOf(role);
  if (part === 'region') throw new ConnectorError(`${quoted(region)} is not a region of AWS. Write it as eu-central-1.`);
  const endpoint = `${host.toLowerCase()}:${port}`;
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
