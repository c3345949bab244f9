// A cluster of real processes, by `hyps up` or with a broker that wants passwords, on free ports and in a folder
// that goes with it.
import {execFile, spawn} from 'node:child_process';
import {mkdtempSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import {homedir, tmpdir} from 'node:os';
import {join} from 'node:path';
import {promisify} from 'node:util';

export const root = process.env.HYPS_ROOT;
const program = name => join(process.env.HYPS_BIN ?? join(root, 'build/release/bin'), name);
const run = promisify(execFile);
const settingsOf = values => Object.entries(values).flatMap(setting => ['--set', setting.join('=')]);

// With these settings, a frozen worker holds a job in its middle, and is neither replaced nor helped.
export const WAITS_FOR_FROZEN_WORKERS = {HYPS_WORKER_SILENCE_PHI: '100', HYPS_WORKER_SILENCE_MS: '60000', HYPS_HELP_AFTER_MS: '0', HYPS_STRAGGLER_AFTER_MS: '60000'};

export async function until(what, condition, ms = 30_000) {
  const end = Date.now() + ms;
  for (;;) {
    const result = await condition();
    if (result) return result;
    if (Date.now() > end) throw new Error(`waited ${ms} ms for ${what}`);
    await new Promise(resolve => setTimeout(resolve, 10));
  }
}

class Processes {
  folder = mkdtempSync(join(tmpdir(), 'hyps-page-cluster.'));
  environment = {...process.env, HOME: this.folder};
  children = [];

  start(command, words, more = {}) {
    const child = spawn(command, words, {env: {...this.environment, ...more}, stdio: ['ignore', 'pipe', 'pipe']});
    child.text = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (child.text += text));
    child.ended = new Promise(resolve => child.on('exit', resolve));
    this.children.push(child);
    return child;
  }
  // The ports stay reserved until stop().
  async freePorts(count) {
    const script = `import ports, signal; print(*(ports.free_port() for _ in range(${count})), flush=True); signal.pause()`;
    const holder = this.start('python3', ['-Bc', script], {PYTHONPATH: join(root, 'tests/gateway')});
    return (await until('free ports', () => holder.text.match(/^([\d ]+)\n/)))[1].split(' ').map(Number);
  }
  async stop() {
    for (const child of this.children.reverse()) {
      child.kill('SIGTERM');
      await child.ended;
    }
    rmSync(this.folder, {recursive: true, force: true});
  }
}

export class Cluster extends Processes {
  async up(workers, environment = {}, ...options) {
    const memory = options.includes('--memory') ? [] : ['--memory', '4M'];
    const words = ['up', '--workers', String(workers), ...memory, '--dir', join(this.folder, 'up'), ...options];
    const up = this.start(program('hyps'), words, environment);
    await until('the cluster', () => {
      if (up.exitCode !== null) throw new Error(up.text);
      return up.text.includes('The cluster is up');
    }, 90_000);
    this.url = up.text.match(/^page +(\S+)$/m)[1];
    this.gatewayUrl = up.text.match(/^http +(\S+)/m)[1];
    this.nodeUrls = [...up.text.matchAll(/^Dashboard and HTTP API of c\d: (\S+)$/gm)].map(([, url]) => url);
    this.broker = up.text.match(/^broker +(\S+)$/m)[1];
    this.pids = Object.fromEntries([...up.text.match(/^pids +(.*)$/m)[1].matchAll(/(\S+) (\d+)/g)].map(([, name, pid]) => [name, Number(pid)]));
  }
  hyps(...words) {
    return run(program('hyps'), ['--broker', this.broker, ...words], {env: this.environment});
  }
  kill(name) {
    process.kill(this.pids[name], 'SIGKILL');
  }
}

// A user's own broker with passwords, and a hub.
export class GuardedHub extends Processes {
  static PASSWORDS = {hub: 'secret', guest: 'sésame "1"', stranger: 'here'};

  async up() {
    const [port, pagePort] = await this.freePorts(2);
    const file = (name, text) => {
      writeFileSync(join(this.folder, name), text, {mode: 0o600});
      return join(this.folder, name);
    };
    const shipped = readFileSync(join(root, 'deploy/mosquitto.conf'), 'utf8');
    const access = 'user hub\ntopic readwrite #\nuser guest\ntopic read hyps/#\ntopic write hyps/query\n';
    const passwords = file('passwords', Object.entries(GuardedHub.PASSWORDS).map(user => `${user.join(':')}\n`).join(''));
    await run('mosquitto_passwd', ['-U', passwords]);
    const settings = shipped.replace(/^listener 1883$/m, `listener ${port} 127.0.0.1`)
                         .replace(/^listener 8080$/m, `listener ${pagePort} 127.0.0.1`)
                         .replace(/^http_dir .*$/m, `http_dir ${join(root, 'page/www')}`)
                         .replace(/^allow_anonymous true$/m, 'allow_anonymous false') +
        `password_file ${passwords}\nacl_file ${file('acl', access)}\n` +
        (process.getuid() === 0 ? 'user root\n' : '');
    this.start(program('hyps-gateway'), ['--launch-broker', file('mosquitto.conf', settings), this.folder, '/usr/sbin/mosquitto']);
    this.url = `http://127.0.0.1:${pagePort}`;
    this.start(program('hyps-hub'), settingsOf({broker_port: port, data_folder: join(this.folder, 'hub'), metrics_port: 0}),
               {HYPS_BROKER_USERNAME: 'hub', HYPS_BROKER_PASSWORD: GuardedHub.PASSWORDS.hub});
  }
}

// Adds the operator alice and a guest to a cluster with certificates.
async function addLogins(cluster) {
  cluster.passwords = {};
  for (const [name, role] of [['alice', 'operator'], ['guest', 'guest']]) {
    cluster.passwords[name] = (await cluster.hyps('login', 'add', name, '--as', role)).stdout.trim();
  }
  const headers = {'X-API-Key': (await cluster.hyps('key', 'add', 'marker')).stdout.trim()};
  const answers = url => new Promise(resolve => (url.startsWith('https') ? https : http)
    .get(`${url}/v2`, {headers, ca: readFileSync(cluster.authority)}, reply => resolve(reply.resume().statusCode === 200))
    .on('error', () => resolve(false)));
  for (const url of cluster.nodeUrls) await until('the gateway to know the logins', () => answers(url));
  await cluster.hyps('key', 'remove', 'marker');
}

// A closed or a secure cluster with two workers.
export class ClosedCluster extends Processes {
  workers = ['w1', 'w2'];
  gateway = 'gateway';
  models = join(root, 'models');  // As the cluster's machines see them.
  certs = join(this.folder, 'certs');

  constructor({isSecure = false} = {}) {
    super();
    this.isSecure = isSecure;
  }
  async up() {
    const {certs, isSecure} = this;
    const [httpPort, ...free] = await this.freePorts(5);
    const ports = Object.fromEntries([1883, 8883, 8884, 8080].map((port, i) => [port, free[i]]));
    await this.hyps('certs', 'init', '--folder', certs, '--broker-settings', join(root, 'deploy/mosquitto.conf'), '--passwords', isSecure ? 'tls' : 'plain');
    for (const id of this.workers) await this.hyps('certs', 'issue', id, '--as', 'worker', '--folder', certs);
    const settings = join(certs, 'mosquitto.conf');
    writeFileSync(settings, (process.getuid() === 0 ? 'user root\n' : '') +
      readFileSync(settings, 'utf8').replace(/^listener (\d+).*/gm, (_, port) => `listener ${ports[port]} 127.0.0.1`)
        .replace(/^http_dir .*$/m, `http_dir ${join(root, 'page/www')}`));
    this.start(program('hyps-gateway'), ['--launch-broker', settings, this.folder, '/usr/sbin/mosquitto']);
    const certificate = name => join(certs, name, `${name}.crt`);
    const service = (kind, id, more) => this.start(program(`hyps-${kind}`), settingsOf({id, broker_port: ports[8883], broker_certificate: certificate(id), ...more}));
    service('hub', 'hub', {data_folder: join(this.folder, 'hub'), metrics_port: 0, show_pictures: true, store_event_pictures: true});
    service('manager', 'manager');
    for (const id of this.workers) service('worker', id, {zone: 'safe', memory: '64M', threads: 1});
    service('gateway', 'gateway', {http_port: httpPort, websocket_port: ports[8080], users_port: ports[8883], ...isSecure && {http_certificate: certificate('broker')}});
    Object.assign(this.environment, {HYPS_BROKER: `mqtts://127.0.0.1:${ports[8883]}`, HYPS_BROKER_CERTIFICATE: certificate('operator'),
                                     HYPS_ACCESS_HOST: '127.0.0.1', HYPS_ACCESS_HTTP_PORT: String(httpPort)});
    this.gatewayUrl = `${isSecure ? 'https' : 'http'}://127.0.0.1:${httpPort}`;
    Object.assign(this, {url: `http://127.0.0.1:${ports[8080]}`, nodeUrls: [this.gatewayUrl], authority: join(certs, 'ca.crt')});
    await until('the hub', () => this.hyps('get', 'status').catch(() => false)).catch(error => {
      throw new Error([error.message, ...this.children.map(child => child.text)].join('\n'));
    });
    await addLogins(this);
  }
  hyps(...words) {
    return run(program('hyps'), words, {env: this.environment});
  }
  async json(...words) {
    return JSON.parse((await this.hyps(...words, '-o', 'json')).stdout);
  }
  access(...words) {
    return this.json('access', '--folder', this.certs, ...words);
  }
}

// The machines of tests/cluster, whose first three are control nodes.
export class Machines {
  static NAMES = process.env.HYPS_MACHINES?.split(' ');
  workers = Machines.NAMES;
  gateway = Machines.NAMES[0];
  models = '/usr/local/share/hyps/models';
  nodeUrls = process.env.HYPS_DASHBOARDS.split(' ');
  gatewayUrl = this.nodeUrls[0];
  authority = join(homedir(), '.hyps/clusters', this.gateway, 'ca.crt');
  host = this.gateway;  // It runs the commands.

  async up() {
    for (const {name} of (await this.json('get', 'models')).models) await this.hyps('remove', name);
    await addLogins(this);
  }
  async stop() {}
  hyps(...words) {
    return run('ssh', ['-n', this.host, 'hyps', ...words.map(word => `'${word}'`)]);
  }
  async json(...words) {
    return JSON.parse((await this.hyps(...words, '-o', 'json')).stdout);
  }
  plug(name, isConnected) {
    return run('ip', ['link', 'set', name, ...isConnected ? ['master', 'switch'] : ['nomaster']]);
  }
}
