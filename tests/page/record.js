// Records the README's animation from a real run, or measures what an open dashboard costs the hub. See README.md.
import {execFileSync} from 'node:child_process';
import {readFileSync, statSync} from 'node:fs';
import {join} from 'node:path';
import {test} from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {open, shoot} from './browser.js';
import {Cluster, root} from './cluster.js';
import {stream} from './stream.js';

async function start(context, perSecond, memory, ...options) {
  const cluster = new Cluster();
  await cluster.up(4, {}, '--memory', memory);
  context.after(() => cluster.stop());
  await cluster.hyps('deploy', join(root, 'models/shapes.onnx'), ...options);
  context.after(await stream(cluster, perSecond));
  return cluster;
}

test('animation', {skip: process.env.RECORD !== 'animation'}, async context => {
  const FPS = 5;
  const cluster = await start(context, 8, '4M', '--objective', 'latency');
  await sleep(25_000);  // This fills a part of the chart.
  const page = await open(cluster.gatewayUrl, {viewport: {width: 1000, height: 760}});
  await page.locator('.part').first().waitFor();
  while (await page.getByText('Dismiss').count() > 0) await page.getByText('Dismiss').first().click();
  let frames = 0;
  const film = async seconds => {
    for (let i = 0; i < seconds * FPS; i++) await Promise.all([sleep(1000 / FPS), page.screenshot({path: join(cluster.folder, `${frames++}.png`)})]);
  };
  const {partitions} = JSON.parse((await cluster.hyps('get', 'partitions', '-o', 'json')).stdout);
  const victim = [...new Set(partitions.map(({worker}) => worker))].at(-1);
  await film(2.4);
  process.kill(cluster.pids[victim], 'SIGSTOP');  // So that it has a task when it dies.
  await sleep(200);
  cluster.kill(victim);
  await film(6);
  await page.locator('.incidents a').first().click();
  await page.locator('.story').waitFor();
  await film(5);
  const file = join(root, 'docs/recovery.gif');
  execFileSync('ffmpeg', ['-v', 'error', '-y', '-framerate', String(FPS), '-i', join(cluster.folder, '%d.png'), '-vf',
    'split[a][b];[a]palettegen=128[p];[b][p]paletteuse=dither=none', file]);
  console.log(`${file} has ${statSync(file).size} bytes.`);
});

for (const [name, memory] of [['split', '4M'], ['uncut', '64M']]) {
  test(`cost, ${name}`, {skip: process.env.RECORD !== 'cost'}, async context => {
    const cluster = await start(context, 60, memory);
    const cpuMs = () => readFileSync(`/proc/${cluster.pids.hub}/stat`, 'utf8').split(' ').slice(13, 15).reduce((sum, ticks) => sum + 10 * ticks, 0);
    const page = await open('about:blank', {reducedMotion: 'reduce'});
    const totals = [0, 0];
    await sleep(15_000);
    for (const isOpen of [0, 1, 1, 0, 0, 1, 1, 0]) {
      await page.goto(isOpen ? `${cluster.gatewayUrl}#cluster` : 'about:blank');
      await sleep(4500);
      totals[isOpen] -= cpuMs();
      await sleep(7500);
      totals[isOpen] += cpuMs();
    }
    console.log(`The hub took ${totals.map(ms => (ms / 30).toFixed(1)).join(' and ')} ms of CPU time per second without and with the page.`);
  });
}

test('crowd', {skip: process.env.RECORD !== 'crowd'}, async context => {
  const cluster = new Cluster();
  await cluster.up(30);
  context.after(() => cluster.stop());
  await cluster.hyps('deploy', join(root, 'models/shapes.onnx'), '--slices', '/fc1/Gemm=96');
  const page = await open(cluster.gatewayUrl);
  await page.locator('.part').nth(99).waitFor();
  cluster.kill('w7');
  await page.locator('.part.moved').first().waitFor();
  await sleep(1500);
  await shoot(page, 'crowd');
  await page.setViewportSize({width: 390, height: 800});
  await shoot(page, 'crowd-phone');
});
