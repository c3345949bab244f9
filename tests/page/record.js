// Records the README's animation from a real run, or measures what an open dashboard costs the hub. See README.md.
import {execFileSync} from 'node:child_process';
import {readFileSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {test} from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {button, dropPhoto, open, shoot} from './browser.js';
import {Cluster, root, WAITS_FOR_FROZEN_WORKERS} from './cluster.js';
import {stream} from './stream.js';

async function start(context, perSecond, memory) {
  const cluster = new Cluster();
  await cluster.up(4, {}, '--memory', memory);
  context.after(() => cluster.stop());
  await cluster.hyps('deploy', join(root, 'models/shapes.onnx'));
  context.after(await stream(cluster, perSecond));
  return cluster;
}

// Writes what the page shows during `scene` as a GIF, in real time.
async function film(page, folder, file, scene) {
  const browser = await page.context().newCDPSession(page);
  const times = [];
  browser.on('Page.screencastFrame', ({data, metadata, sessionId}) => {
    writeFileSync(join(folder, `${times.length}.png`), data, 'base64');
    times.push(metadata.timestamp);
    browser.send('Page.screencastFrameAck', {sessionId}).catch(() => {});
  });
  await browser.send('Page.startScreencast', {format: 'png'});
  await scene();
  await browser.detach();
  const frames = times.map((time, i) => `file ${i}.png\nduration ${Math.max(0.001, (times[i + 1] ?? Date.now() / 1000) - time)}\n`);
  writeFileSync(join(folder, 'frames.txt'), [...frames, `file ${times.length - 1}.png\n`].join(''));
  execFileSync('ffmpeg', ['-v', 'error', '-y', '-f', 'concat', '-i', join(folder, 'frames.txt'), '-vf',
    'fps=10,split[a][b];[a]palettegen[p];[b][p]paletteuse=dither=none', file]);
  console.log(`${file} has ${statSync(file).size} bytes.`);
}

test('animation', {skip: process.env.RECORD !== 'animation'}, async context => {
  const asset = name => join(process.env.HYPS_ASSETS, name);
  const cluster = new Cluster();
  context.after(() => cluster.stop());
  await cluster.up(4, {HYPS_SHOW_PICTURES: 'true', ...WAITS_FOR_FROZEN_WORKERS}, '--memory', '8M');
  const settings = join(cluster.folder, 'darknet.yaml');
  writeFileSync(settings, 'size: 224\nmean: 0\ndeviation: 1\n');
  await cluster.hyps('deploy', asset('models/tiny_darknet.onnx'), '--name', 'darknet', '--labels', asset('labels/darknet_imagenet_names.txt'),
                     '--preprocess', settings, '--cut-after', 'MaxPool_4,MaxPool_21,MaxPool_34');
  const {partitions} = JSON.parse((await cluster.hyps('get', 'partitions', '-o', 'json')).stdout);
  const victim = partitions.map(({worker}) => worker).findLast((worker, _, all) => all.indexOf(worker) === all.lastIndexOf(worker));
  const page = await open(cluster.gatewayUrl, {viewport: {width: 1100, height: 830}});
  await page.locator('.part').first().waitFor();
  while (await page.getByText('Dismiss').count() > 0) await page.getByText('Dismiss').first().click();
  await film(page, cluster.folder, join(root, 'docs/recovery.gif'), async () => {
    await sleep(1000);
    process.kill(cluster.pids[victim], 'SIGSTOP');  // The job is much faster than its replay, and must still be there when the worker dies.
    await dropPhoto(page, asset('photos/skimage_chelsea.png'));
    await sleep(1000);  // After a longer freeze, the hub may notice the silence before the kill.
    cluster.kill(victim);
    await page.locator('.photo .answer').waitFor();
    await sleep(3500);
  });
  await shoot(page, 'animation-light');
  await button(page, 'Timeline').click();
  await page.locator('.story').waitFor();
  await shoot(page.getByRole('dialog'), 'animation-job');
  await button(page, 'Close').click();
  await page.emulateMedia({colorScheme: 'dark'});
  await shoot(page, 'animation-dark');
  await page.setViewportSize({width: 390, height: 800});
  await shoot(page, 'animation-phone');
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
