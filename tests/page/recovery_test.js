// What the dashboard says when a worker or the hub is killed, and when a worker computes wrongly.
import assert from 'node:assert/strict';
import {join} from 'node:path';
import {after, before, describe, test} from 'node:test';

import {button, dropPhoto, open, shadesOf, shoot} from './browser.js';
import {Cluster, root, until, WAITS_FOR_FROZEN_WORKERS} from './cluster.js';
import {star, stream} from './stream.js';

describe('Recoveries', () => {
  const cluster = new Cluster();
  const json = async (...words) => JSON.parse((await cluster.hyps(...words, '-o', 'json')).stdout);
  const incident = text => page.locator('.incidents li', {hasText: text});
  let page;
  before(async () => {
    await cluster.up(5, {HYPS_SHOW_PICTURES: 'true', ...WAITS_FOR_FROZEN_WORKERS});
    await cluster.hyps('deploy', join(root, 'models/shapes.onnx'), '--objective', 'latency');  // A stream's plan has copies, so nothing would move.
    page = await open(cluster.gatewayUrl);
    await page.getByText('Nothing has failed').waitFor();
  });
  after(() => cluster.stop());

  async function freezeDuringAJob() {
    const {partitions} = await json('get', 'partitions');
    const victim = [...new Set(partitions.map(({worker}) => worker))].at(-1);
    process.kill(cluster.pids[victim], 'SIGSTOP');
    const result = json('infer', star);
    await until('its task', async () => (await json('describe', 'worker', victim)).tasks > 0);
    return {victim, result};
  }

  async function shootBoth(name) {
    for (const colorScheme of ['dark', 'light']) {
      await page.emulateMedia({colorScheme});
      await shoot(page, `${name}-${colorScheme}`, false);
    }
  }

  async function openJobOf(text, name) {
    await shootBoth(name);
    await incident(text).getByRole('link').first().click();
    await page.locator('dialog .story').waitFor();
    await shootBoth(`${name}-job`);
    return page.getByRole('dialog');
  }

  test('a dropped image has checkpoints, which can be drawn', async () => {
    await dropPhoto(page, star);
    await page.getByRole('status').getByText(/^star/).waitFor();
    await button(page, 'Timeline').click();
    const panel = page.getByRole('dialog');
    await panel.getByRole('button', {name: /^Draw [vt]/}).first().click();
    assert.ok(await shadesOf(panel.getByRole('img', {name: 'Channel 0'})) > 2);
    await shoot(page, 'checkpoints', false);
    await button(panel, 'Close').click();
  });

  test('a killed worker', async () => {
    const {victim, result} = await freezeDuringAJob();
    cluster.kill(victim);
    await incident(`${victim} crashed`).waitFor();
    const shownAt = Date.now();
    console.log(`The page told of it ${shownAt - (await json('get', 'incidents')).incidents[0].unix_ms} ms after the hub noticed it.`);
    const [{job}] = await result;
    await incident(/moved to w\d.* in [\d.]+ m?s\. 1 job resumed from checkpoints, and none failed/).waitFor();
    await page.locator(`[data-worker=${victim}]`).getByText('✕ offline').waitFor();
    await page.locator('.part', {hasText: `from ${victim}`}).first().waitFor();
    await page.locator('.plot .mark').waitFor();
    const panel = await openJobOf('crashed', 'worker');
    assert.ok(page.url().endsWith(`#job/${job}`));
    await page.reload();
    await panel.locator('li.lost', {hasText: `on ${victim}`}).first().waitFor();
    for (const text of ['◆ checkpoint reused', '↻ computed again']) await panel.getByText(text).first().waitFor();
    await button(panel, 'Close').click();
  });

  test('a killed hub', async () => {
    const {victim, result} = await freezeDuringAJob();
    cluster.children[0].kill('SIGSTOP');  // Otherwise, `hyps up` restarts the hub immediately.
    try {
      cluster.kill('hub');
      await page.locator('.lane', {hasText: 'Hub'}).getByText('✕ down').waitFor();
      await shootBoth('hub-down');
    } finally {
      cluster.children[0].kill('SIGCONT');
      process.kill(cluster.pids[victim], 'SIGCONT');
    }
    await result;
    await incident('The hub restarted. 1 job resumed from checkpoints, and none failed.').waitFor();
    await assert.rejects(page.getByText('the hub is not responding').waitFor({timeout: 5500}));
    const panel = await openJobOf('The hub restarted', 'hub');
    await panel.locator('li.down').getByText('✕ down').waitFor();
    await panel.getByText(/The hub was down for .* which saved \d+ ms/).waitFor();
    await button(panel, 'Close').click();
  });

  test('a corrupted worker', async context => {
    await cluster.hyps('deploy', join(root, 'models/shapes.onnx'), '--replicas', '3');
    const {worker} = (await json('get', 'partitions')).partitions.find(({replicas}) => replicas === 3);
    context.after(await stream(cluster, 2));
    await cluster.hyps('chaos', 'corrupt', worker, '--image', star, '--jobs', '1');
    await page.locator(`[data-worker=${worker}]`).getByText('⚠ quarantined').waitFor();
    await page.getByText('2 of 3 replicas must agree').first().waitFor();
    await page.locator('.votes').getByText(`${worker} differs`).first().waitFor();
    const panel = await openJobOf(new RegExp(`${worker} computed \\S+ wrongly, and was quarantined`), 'corrupt');
    await panel.locator('li.outvoted', {hasText: `on ${worker}`}).getByText(/outvoted by w\d/).first().waitFor();
    assert.doesNotMatch(await panel.innerText(), /oneDNN|libc/);
    assert.deepEqual(page.faults, []);
  });
});
