// A plain MQTT client that publishes one image again and again.
import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import mqtt from 'mqtt';

import {root} from './cluster.js';

export const star = join(root, 'models/images/star.jpg');

export async function stream(cluster, perSecond) {
  const client = await mqtt.connectAsync(`mqtt://${cluster.broker}`);
  const image = readFileSync(star);
  const began = Date.now();
  let sent = 0;
  const timer = setInterval(() => {
    for (; sent < (Date.now() - began) * perSecond / 1000; sent++) client.publish('hyps/shapes/input', image, {qos: 1});
  }, 4);
  return () => {
    clearInterval(timer);
    client.end(true);
  };
}
