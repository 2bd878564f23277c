/** Where the tests find SQS: in moto, which is an imitation, or in the real account of `SQS_TEST_REGION`. */
import { randomUUID } from 'node:crypto';
import { SQS } from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import { freePorts } from '../../processes.ts';
import { ServerProcess } from '../server-process.ts';

interface Account {
  readonly endpoint: string;
  readonly region: string;
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string; readonly sessionToken?: string };
}

const POLICY = JSON.stringify({ Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action: 'sqs:*', Resource: '*' }] });

/** After the three calls that make a user, moto checks each signature. */
async function startImitation(server: ServerProcess): Promise<Account> {
  const port = await freePorts(1);
  const endpoint = `http://127.0.0.1:${port}`;
  const environment = { INITIAL_NO_AUTH_ACTION_COUNT: '3' };
  await server.start(['moto_server', '-H', '127.0.0.1', '-p', String(port)], /Running on/, environment);
  const headers = {
    authorization: 'AWS4-HMAC-SHA256 Credential=none/20300101/us-east-1/iam/aws4_request, SignedHeaders=host, Signature=0',
  };
  const iam = async (Action: string, more = {}) => {
    const body = new URLSearchParams({ Action, Version: '2010-05-08', UserName: 'test', ...more });
    return (await fetch(endpoint, { method: 'POST', headers, body })).text();
  };
  await iam('CreateUser');
  await iam('PutUserPolicy', { PolicyName: 'queues', PolicyDocument: POLICY });
  const key = await iam('CreateAccessKey');
  const field = (name: string) => new RegExp(`<${name}>(.*?)<`).exec(key)?.[1] ?? '';
  return { endpoint, region: 'us-east-1', credentials: { accessKeyId: field('AccessKeyId'), secretAccessKey: field('SecretAccessKey') } };
}

function realAccount(region: string): Account {
  const { AWS_ACCESS_KEY_ID: accessKeyId = '', AWS_SECRET_ACCESS_KEY: secretAccessKey = '', AWS_SESSION_TOKEN: sessionToken } = process.env;
  const credentials = { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
  return { endpoint: `https://sqs.${region}.amazonaws.com`, region, credentials };
}

/** Without a region, it starts the imitation. */
export function withSqs(realRegion?: string) {
  const server = new ServerProcess();
  let account: Account;
  beforeAll(async () => {
    account = realRegion ? realAccount(realRegion) : await startImitation(server);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  /** Creates a queue that is deleted with the test. */
  async function createQueue(Attributes: Readonly<Record<string, string>> = {}) {
    const sqs = new SQS({ ...account, defaultsMode: 'standard' });
    const QueueName = `flotilla-test-${randomUUID()}${Attributes['FifoQueue'] ? '.fifo' : ''}`;
    const { QueueUrl = '' } = await sqs.createQueue({ QueueName, Attributes: { VisibilityTimeout: '5', ...Attributes } });
    onTestFinished(() => sqs.deleteQueue({ QueueUrl }).then(() => sqs.destroy()));
    const { accessKeyId, secretAccessKey, sessionToken = '' } = account.credentials;
    const config = {
      'sqs.url': QueueUrl,
      'aws.access.key.id': accessKeyId,
      'aws.secret.access.key': secretAccessKey,
      'aws.session.token': sessionToken,
    };
    /** Receives and deletes the messages that are there. */
    const drain = async () => {
      const request = { QueueUrl, MaxNumberOfMessages: 10, MessageSystemAttributeNames: ['All' as const], MessageAttributeNames: ['All'] };
      const { Messages = [] } = await sqs.receiveMessage(request);
      if (Messages.length > 0)
        await sqs.deleteMessageBatch({ QueueUrl, Entries: Messages.map(({ ReceiptHandle }, at) => ({ Id: String(at), ReceiptHandle })) });
      return Messages;
    };
    return { sqs, QueueUrl, config, drain };
  }

  return {
    createQueue,
    accessKeyId: () => account.credentials.accessKeyId,
    port: () => Number(new URL(account.endpoint).port),
    allowedHosts: () => [new URL(account.endpoint).hostname],
  };
}
