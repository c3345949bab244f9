// The hub, over MQTT on websockets: asks it, and hears who comes and goes.
import type {IClientOptions, IPublishPacket, MqttClient} from 'mqtt';

import type {Answer, Camera, Status} from './api';
import {Brokers} from './leader';
import type {User} from './login';

declare const mqtt: typeof import('mqtt');  // mqtt.js, a script of its own

// Mosquitto's websockets deliver what is larger 4 KB at a time, ten times a second, and all that
// follows waits for it: so replies come in pieces, and the broker is told to send nothing larger.
const MOST_PACKET_BYTES = 4096;
const PIECE_BYTES = 3500;
const PATIENCE_MS = 5000;
const CONTROL_TOPIC = 'hyps/hub/control';
const RESULTS_TOPIC = 'hyps/camera/+/result';

interface Asked {
  pieces: Uint8Array[];
  left: number;  // pieces after the last one; -1: none has come
  resolve(reply: unknown): void;
  reject(reason: Error): void;
  send(): void;
}

export interface Listener {
  connected(host: string): void;
  disconnected(): void;
  refused(): void;  // user name or password
  status(service: string, id: string, online: boolean): void;
  camera(camera: Camera): void;
  result(result: Answer): void;  // of a camera
  changed(): void;  // Something has failed or recovered.
}

const randomName = () => crypto.getRandomValues(new Uint32Array(2)).reduce((text, n) => text + n.toString(36), '');

export const newJobName = () => `page-${randomName()}`;

export class Hub {
  private client: MqttClient;
  private readonly brokers: Brokers;
  private readonly options: IClientOptions;
  private readonly asked = new Map<string, Asked>();
  private readonly refusals = new Map<string, (why: string) => void>();
  private readonly own: string;  // below it replies and answers come
  private requests = 0;
  private health = '';
  private followsResults = false;
  isClosed = false;

  constructor(url: string, private readonly listener: Listener, user?: User) {
    // A broker's access list may give each user what is below his name.
    const name = user && /^[\w.-]+$/.test(user.name) ? user.name : `page-${randomName()}`;
    this.own = `hyps/c/${user?.session ? `hyps-${user.role}` : name}/${randomName()}`;
    this.options = {
      protocolVersion: 5,
      clientId: `hyps-page-${randomName()}`,
      reconnectPeriod: 500,
      resubscribe: false,
      connectTimeout: 5000,
      keepalive: 10,
      properties: {maximumPacketSize: MOST_PACKET_BYTES},
      // A valid session needs no password. This wrong one keeps an ended session from becoming an anonymous client.
      ...user && {username: user.name, password: user.password ?? 'none'},
      ...user?.session && {createWebsocket: (address, protocols) => new WebSocket(address, [...protocols, `session.${user.session}`])},
    };
    this.brokers = new Brokers(url, Boolean(user?.session));
    this.client = this.connect();
  }

  private connect(): MqttClient {
    const client = mqtt.connect(this.brokers.current, {...this.options});
    client.on('connect', () => this.subscribe());
    client.on('close', () => {
      if (client.disconnecting) return;
      this.listener.disconnected();
      if (this.brokers.next()) this.move(this.options.reconnectPeriod);
    });
    client.on('message', (topic, payload, packet) => this.hear(topic, payload, packet));
    client.on('error', error => {
      const code = 'code' in error ? error.code : 0;
      if (code !== 0x86 && code !== 0x87) return;  // bad user name or password, not authorized
      client.end(true);
      this.listener.refused();
    });
    return client;
  }

  /** Disconnects for good. */
  close() {
    this.isClosed = true;
    this.client.end(true);
    for (const {reject} of this.asked.values()) reject(new Error('the connection is closed'));
  }

  private move(delayMs = 0) {
    this.client.end(true);
    setTimeout(() => this.isClosed || (this.client = this.connect()), delayMs);
  }

  private subscribe() {
    // What a user may not read stays silent; the rest works.
    const topics = [`${this.own}/+`, 'hyps/status', 'hyps/+/+/status', 'hyps/camera/+/state', CONTROL_TOPIC];
    this.client.subscribe(topics, {qos: 1}, () => this.listener.connected(new URL(this.brokers.current).host));
    this.followsResults = false;
  }

  followResults(wanted: boolean) {
    if (wanted === this.followsResults) return;
    this.followsResults = wanted;
    if (wanted) this.client.subscribe(RESULTS_TOPIC, {qos: 0}, () => {});
    else this.client.unsubscribe(RESULTS_TOPIC);
  }

  private hear(topic: string, payload: Uint8Array, packet: IPublishPacket) {
    const correlation = packet.properties?.correlationData;
    const about = correlation ? new TextDecoder().decode(correlation) : '';
    if (topic === `${this.own}/reply`) return this.takePiece(about, payload, packet);
    if (topic === `${this.own}/answer`) {
      const answer = JSON.parse(new TextDecoder().decode(payload));
      if (answer.state === 'refused') this.refusals.get(about)?.(answer.error);
      return;
    }
    if (topic === CONTROL_TOPIC) {
      const isElsewhere = this.brokers.follow(JSON.parse(new TextDecoder().decode(payload)));
      return isElsewhere ? this.move() : this.listener.changed();
    }
    if (topic.endsWith('/state')) return this.listener.camera(JSON.parse(new TextDecoder().decode(payload)));
    if (topic.endsWith('/result')) return this.listener.result(JSON.parse(new TextDecoder().decode(payload)));
    const [, service, id] = topic.split('/');
    const text = new TextDecoder().decode(payload);
    if (!service || !id) return this.takeStatus(text ? JSON.parse(text) : {});
    if (text) this.listener.status(service, id, text === 'online');  // A deleted status is empty.
    if (service === 'hub' && text === 'online') [...this.asked.values()].forEach(({send}) => send());  // They went to a dead hub.
    this.listener.changed();
  }

  // The status also changes with every job, which is no reason to poll early.
  private takeStatus({workers_online, workers_quarantined, models, voters}: Partial<Status>) {
    const health = JSON.stringify([workers_online, workers_quarantined, models, voters]);
    if (health !== this.health) this.listener.changed();
    this.health = health;
  }

  private takePiece(about: string, piece: Uint8Array, packet: IPublishPacket) {
    const asked = this.asked.get(about);
    const left = Number(packet.properties?.userProperties?.['left'] ?? 0);
    if (!asked || (asked.left >= 0 && left >= asked.left)) return;  // late, or it came twice
    if (asked.left >= 0 && left !== asked.left - 1) return;         // one was lost: its time runs out
    asked.left = left;
    asked.pieces.push(piece);
    if (left > 0) return;
    this.asked.delete(about);
    const decoder = new TextDecoder();
    const text = asked.pieces.map(bytes => decoder.decode(bytes, {stream: true})).join('') + decoder.decode();
    const reply = JSON.parse(text);
    if (reply.error && reply.kind) return asked.reject(new Error(reply.error, {cause: reply.kind}));
    asked.resolve(reply);
  }

  /** The broker lets only operators publish on this topic. */
  askAsOperator<Reply>(what: string, name: string): Promise<Reply> {
    return this.ask<Reply>(what, {name}, this.own.replace(/[^/]+$/, 'query/out'));
  }

  ask<Reply>(what: string, more: Record<string, string | number | undefined> = {}, topic = 'hyps/query'): Promise<Reply> {
    const about = String(++this.requests);
    return new Promise<Reply>((resolve, reject) => {
      const end = (reason: string) => {
        if (this.asked.delete(about)) reject(new Error(reason));
      };
      const send = () => {  // Another number keeps the pieces of two replies apart.
        this.asked.delete(about);
        this.ask<Reply>(what, more, topic).then(resolve, reject);
      };
      this.asked.set(about, {pieces: [], left: -1, resolve: reply => resolve(reply as Reply), reject, send});
      setTimeout(() => end('the hub is not responding'), PATIENCE_MS);
      const query = JSON.stringify({what, ...more, piece_bytes: PIECE_BYTES});
      const properties = {responseTopic: `${this.own}/reply`, correlationData: new TextEncoder().encode(about) as never};
      this.client.publish(topic, query, {qos: 1, properties}, error => {
        if (error) end(`the broker does not let this user ${topic === 'hyps/query' ? 'query the hub' : 'act as an operator'}: ${error.message}`);
      });
    });
  }

  // The job's result may be large, so the page asks for it.
  send(job: string, model: string, picture: Uint8Array, name: string, keepsOutputs: boolean, refused: (why: string) => void) {
    this.refusals.set(job, refused);
    const properties = {
      responseTopic: `${this.own}/answer`,
      correlationData: new TextEncoder().encode(job) as never,
      userProperties: {'job-id': job, name, keep: 'all', ...keepsOutputs && {outputs: 'keep'}},
    };
    this.client.publish(`hyps/${model}/input`, picture as never, {qos: 1, properties}, error => {
      if (error) refused(`the broker does not let this user send images: ${error.message}`);
    });
  }
}
