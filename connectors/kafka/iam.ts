/** MSK's IAM. Its token is a URL for the action `kafka-cluster:Connect`, with AWS's Signature Version 4 in its query, in base64url. */
import { createHash, createHmac } from 'node:crypto';
import { type AwsKey, type AwsRole, type Context, type Host, type Problem, tlsOf } from 'flotilla/connect';
import { accessKeyOf, keyFromWorker, keyProblems, sessionNameOf } from '../common/aws/login.ts';
import { JAAS, jaasOptions } from './jaas.ts';
import type { Config } from './settings.ts';

const ALGORITHM = 'AWS4-HMAC-SHA256';
const LIFETIME_S = 900;

function regionOf(config: Config): string {
  const [, named = ''] = /\.([\w-]+)\.amazonaws\.com\b/.exec(config['source.cluster.bootstrap.servers'].join()) ?? [];
  return config['aws.region'] || named;
}

export function iamProblems(config: Config): Problem[] {
  const problems = keyProblems(config);
  const { awsProfileName, awsRoleAccessKeyId } = jaasOptions(config);
  if (regionOf(config) === '')
    problems.push({ key: 'aws.region', message: "IAM needs this key, because the brokers' names have no region." });
  if (awsProfileName || awsRoleAccessKeyId)
    problems.push({ key: JAAS, message: 'It cannot have a profile or an access key. Set aws.access.key.id and aws.secret.access.key.' });
  return problems;
}

/** Whoever gets the token can log in to any cluster of the region, so the worker is asked for each broker. */
export async function iamToken(context: Context<Config>, { name: host, port }: Host): Promise<string> {
  const { config, clock, name } = context;
  const region = regionOf(config);
  const { awsRoleArn: arn, awsRoleSessionName, awsRoleExternalId: externalId, awsStsRegion } = jaasOptions(config);
  const own = accessKeyOf(config);
  const role: AwsRole | undefined = arn ? { arn, sessionName: awsRoleSessionName || sessionNameOf(name), externalId, key: own } : undefined;
  const isVerified = config['source.cluster.security.protocol'] === 'SASL_SSL' && tlsOf('source.cluster.', config)?.ca === undefined;
  const request = { host, port, isVerified, region: awsStsRegion || region, role };
  const key = role === undefined && own !== undefined ? own : await keyFromWorker(context, request, JAAS);
  return Buffer.from(`${signedUrl(key, region, clock.wallMs())}&User-Agent=flotilla`).toString('base64url');
}

function signedUrl({ accessKeyId, secretAccessKey, sessionToken }: AwsKey, region: string, nowMs: number): string {
  const host = `kafka.${region}.amazonaws.com`;
  const time = new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '');
  const scope = [time.slice(0, 8), region, 'kafka-cluster', 'aws4_request'];
  // The signature needs them sorted by name.
  const query = new URLSearchParams({
    Action: 'kafka-cluster:Connect',
    'X-Amz-Algorithm': ALGORITHM,
    'X-Amz-Credential': [accessKeyId, ...scope].join('/'),
    'X-Amz-Date': time,
    'X-Amz-Expires': String(LIFETIME_S),
    ...(sessionToken && { 'X-Amz-Security-Token': sessionToken }),
    'X-Amz-SignedHeaders': 'host',
  });
  const hash = (text: string) => createHash('sha256').update(text).digest('hex');
  const sign = (secret: Buffer, text: string): Buffer => createHmac('sha256', secret).update(text).digest();
  const request = ['GET', '/', query, `host:${host}`, '', 'host', hash('')].join('\n');
  const signingKey = scope.reduce(sign, Buffer.from(`AWS4${secretAccessKey}`));
  const signature = sign(signingKey, [ALGORITHM, time, scope.join('/'), hash(request)].join('\n'));
  return `https://${host}/?${query}&X-Amz-Signature=${signature.toString('hex')}`;
}
