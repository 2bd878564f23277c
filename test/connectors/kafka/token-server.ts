/** A mock of OAuth's token server. Its tokens are for the user `mirror`, have no signature, and last five seconds. */
import { UnsecuredJWT } from 'jose';
import { mockServer } from '../kit.ts';

export const CLIENT_SECRET = 'source.cluster.sasl.oauthbearer.client.credentials.client.secret';

export async function startTokenServer() {
  const state = { secret: 'first-secret', isDown: false };
  const { url, requests } = await mockServer(({ headers, body }, response) => {
    const { grant_type: grant, scope } = Object.fromEntries(new URLSearchParams(body));
    if (state.isDown) return response.writeHead(503).end();
    if (grant !== 'client_credentials' || headers.authorization !== `Basic ${btoa(`app:${state.secret}`)}`)
      return response.writeHead(401).end('{"error":"invalid_client"}');
    return response.end(JSON.stringify({ access_token: new UnsecuredJWT({ sub: 'mirror', scope }).setExpirationTime('5s').encode() }));
  });
  const config = {
    'source.cluster.sasl.mechanism': 'OAUTHBEARER',
    'source.cluster.sasl.oauthbearer.token.endpoint.url': url,
    'source.cluster.sasl.jaas.config': `OAuthBearerLoginModule required clientId="app" clientSecret="${state.secret}" scope="kafka";`,
  };
  return { state, requests, config };
}
