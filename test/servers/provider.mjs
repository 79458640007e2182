// An OpenID Connect provider for tests. Usage: node provider.mjs PORT DIR, where DIR contains node_modules.
// Its only client is gesta, with the secret gesta. SIGHUP rotates the signing key.
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'

const [port, folder] = process.argv.slice(2)
const { default: Provider } = await import(pathToFileURL(createRequire(folder + '/').resolve('oidc-provider')))
const name = `http://127.0.0.1:${port}`
const keys = []
let answer

function rotate () {
  const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' })
  keys.unshift({ ...key, kid: randomUUID(), use: 'sig', alg: 'RS256' })
  const provider = new Provider(name, {
    jwks: { keys },
    clients: [{ client_id: 'gesta', client_secret: 'gesta', grant_types: ['client_credentials'], redirect_uris: [], response_types: [] }],
    extraTokenClaims: () => ({ groups: ['admins'] }),
    features: {
      devInteractions: { enabled: false },
      clientCredentials: { enabled: true },
      resourceIndicators: {
        enabled: true,
        defaultResource: () => 'urn:gesta',
        getResourceServerInfo: () => ({ scope: '', audience: 'gesta', accessTokenFormat: 'jwt', accessTokenTTL: 600, jwt: { sign: { alg: 'RS256' } } })
      }
    }
  })
  answer = provider.callback()
}

rotate()
process.on('SIGHUP', rotate)
createServer((question, reply) => answer(question, reply)).listen(Number(port), '127.0.0.1', () => console.log('it serves'))
