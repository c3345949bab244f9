// The dashboard's address holds what it shows, and it tells "none" from "not known".
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {copyFileSync} from 'node:fs';
import {join} from 'node:path';
import {after, before, describe, test} from 'node:test';

import {button, fitsScreen, open, openPanel, shoot, showView, submit} from './browser.js';
import {Cluster, root, until} from './cluster.js';

const model = name => join(root, 'models', name);
const STAR = model('images/star.jpg');
const PHONE = {width: 390, height: 800};

async function tabTo(page, target) {
  for (let presses = 0; presses < 80; presses++) {
    await page.keyboard.press('Tab');
    if (await target.evaluate(element => element === document.activeElement)) return;
  }
  assert.fail('the keyboard does not reach it');
}

describe('The dashboard', () => {
  const cluster = new Cluster();
  const json = async (...words) => JSON.parse((await cluster.hyps(...words, '-o', 'json')).stdout);
  const choosePhoto = file => page.locator('.photo input').setInputFiles(file);
  // It saves the star in another size and format.
  function savedStar(name, side, options = '') {
    const file = join(cluster.folder, name);
    execFileSync('/usr/bin/python3', ['-c', `import sys; from PIL import Image; Image.open(sys.argv[1]).resize((${side}, ${side})).save(sys.argv[2], ${options})`, STAR, file]);
    return file;
  }
  async function whileFrozen(name, work) {
    process.kill(cluster.pids[name], 'SIGSTOP');
    try {
      await work();
    } finally {
      process.kill(cluster.pids[name], 'SIGCONT');
    }
  }
  let page;

  before(async () => {
    await cluster.up(1, {HYPS_SHOW_PICTURES: 'true', HYPS_STORE_EVENT_PICTURES: 'true', HYPS_KEEP_FINISHED_JOBS: '20'}, '--memory', '256M');
    page = await open(cluster.gatewayUrl);
  });
  after(() => cluster.stop());

  test('deploys a model, whose export names no deleted file', async () => {
    await page.getByText('Click Deploy model').waitFor();
    const panel = await openPanel(page, 'Deploy model');
    await panel.getByLabel('Files').setInputFiles(['shapes.onnx', 'shapes.yaml', 'shapes.labels.txt'].map(model));
    await panel.getByLabel('Results').selectOption('exact');
    await submit(panel, 'Deploy', /^shapes is ready/);
    assert.match((await cluster.hyps('export')).stdout, /file: "?shapes\.onnx/);
  });

  test('shows the versions, and returns to the previous one with the keyboard alone', async () => {
    const revision = async () => (await json('get', 'models')).models[0].revision.slice(0, 8);
    const first = await revision();
    await cluster.hyps('deploy', model('shapes.onnx'), '--name', 'shapes', '--weights', 'half');
    const link = button(page, `Revision ${await revision()}`);
    await tabTo(page, link);
    await page.keyboard.press('Enter');
    const panel = page.getByRole('dialog');
    await panel.getByText(`${first} previous`).waitFor();
    await shoot(page, 'versions', false);
    await tabTo(page, button(panel, 'Roll back'));
    await page.keyboard.press('Enter');
    await panel.getByText(`serves revision ${first} again`).waitFor();
    await page.keyboard.press('Escape');
    await button(page, `Revision ${first}`).waitFor();
  });

  test('sends a photo that is too large, and draws one that the browser cannot', async () => {
    await choosePhoto(savedStar('large.png', 2700, 'compress_level=0'));
    await page.locator('.photo').getByText(/^star/).waitFor();
    await choosePhoto(savedStar('scan.tiff', 300));
    await page.locator('.photo img[src^="data:image/jpeg"]').waitFor();
    await choosePhoto({name: 'notes.jpg', mimeType: 'image/jpeg', buffer: Buffer.from('no photo')});
    await page.locator('.photo').getByText(/^the input of 8 bytes is not an image/).waitFor();
  });

  test('opens and closes a job with the keyboard, Back and its address', async () => {
    const job = page.locator('.jobs').getByRole('button', {name: 'scan.tiff'});
    await tabTo(page, job);
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').getByText(/^star/).waitFor();
    const shared = await open(page.url());
    await shared.getByRole('dialog').getByText(/^star/).waitFor();
    assert.equal(await shared.locator('.jobs li').count(), 3);
    await shared.close();
    await page.goBack();
    await page.getByRole('dialog').waitFor({state: 'detached'});
    await until('the focus', () => job.evaluate(element => element === document.activeElement));
  });

  test('keeps the hour’s figures through a killed hub, and calls no healthy worker offline', async () => {
    await cluster.hyps('infer', '--model', 'shapes', ...Array(48).fill(STAR));
    await page.reload();
    await page.getByText('The last hour had 50 results').waitFor();
    await page.evaluate(() => new MutationObserver(() => (window.sawOffline ||= /\d offline|✕ offline/.test(document.body.textContent)))
      .observe(document.body, {subtree: true, childList: true, characterData: true}));
    await cluster.hyps('chaos', 'kill', 'hub', '--no-jobs', '--watch', '1');
    await page.getByText('The hub restarted').waitFor();
    await page.getByText('1 worker online').waitFor();
    assert.ok(!await page.evaluate(() => window.sawOffline));
    await page.reload();
    assert.doesNotMatch(await page.getByText('The last hour had 50 results').textContent(), /GB per day/);
  });

  test('keeps the filters in its address, and names the period that the counts cover', async () => {
    await cluster.hyps('deploy', model('traffic.onnx'));
    await cluster.hyps('camera', 'add', 'road', model('traffic.mp4'), '--model', 'traffic', '--line', 'gate=0.5,0,0.5,1');
    await showView(page, 'visits');
    await until('a crossing', async () => (await cluster.hyps('get', 'counts', '-o', 'csv')).stdout.includes('"gate"'), 90_000);
    await page.getByLabel('Labels').pressSequentially('ca');
    await page.getByText('No visit matches these filters. No camera\'s model has the label \'ca\'.').waitFor();
    await page.getByLabel('Labels').fill('car, person');
    await button(page, 'Last hour').click();
    const from = await until('the start', () => page.getByLabel('From').inputValue());
    await page.reload();
    assert.deepEqual([await page.getByLabel('Labels').inputValue(), await page.getByLabel('From').inputValue()], ['car, person', from]);
    await page.getByText('counted by the quarter of an hour').waitFor();
    await page.locator('.visit button').last().click();
    await page.getByRole('dialog').waitFor();
    await page.goBack();
    await page.getByRole('dialog').waitFor({state: 'detached'});
    await shoot(page, 'filters');
    await page.goBack();
    await until('no start', async () => await page.getByLabel('From').inputValue() === '');
  });

  test('offers a command with what was typed, where it cannot act', async () => {
    const watcher = await open(`${cluster.url}#cameras`);
    const panel = await openPanel(watcher, 'Settings of road');
    await panel.getByLabel('Display name').fill(' Main road ');
    await panel.getByText('hyps camera set road --display-name \'Main road\'', {exact: true}).waitFor();
    await watcher.close();
  });

  test('names its own fields in an error', async () => {
    const panel = await openPanel(page, 'Settings of road');
    await panel.getByLabel('Report only').fill('cow');
    await button(panel, 'Save').click();
    await panel.getByRole('alert').getByText('“Report only”: the model has no label').waitFor();
    await page.keyboard.press('Escape');
    await cluster.hyps('camera', 'remove', 'road');
    await page.getByText('There are no cameras yet').waitFor();
    await showView(page, 'visits');
  });

  test('does not say "none" while the hub is frozen', async () => {
    cluster.pids.hub = Number(execFileSync('pgrep', ['-f', `hyps-hub.*${cluster.folder}`]));
    await whileFrozen('hub', async () => {
      await button(page, 'Yesterday').click();
      await page.getByText('The visits are not known while the hub is silent').waitFor();
      await showView(page, 'cameras');
      await page.getByText('The cameras are not known while the hub is silent').waitFor();
      await showView(page, 'cluster');
      await choosePhoto(STAR);
      await page.waitForTimeout(1000);
    });
    await page.locator('.incidents li', {hasText: /frozen.*1 job had to wait/}).getByRole('link').waitFor();
  });

  test('does not drain the last worker, and says why a photo waits', async () => {
    const panel = await openPanel(page, 'Drain w1');
    await panel.getByText('No other worker can take its partitions').waitFor();
    await page.keyboard.press('Escape');

    await cluster.hyps('chaos', 'kill', 'w1', '--no-jobs', '--watch', '0');
    await choosePhoto(STAR);
    await page.locator('.photo').getByText('Waiting: no worker is online').waitFor();
    await page.locator('.jobs').getByText('Waiting: no worker is online').waitFor();
    await shoot(page, 'waiting');
    await page.setViewportSize(PHONE);
    const {width, height} = await button(page, 'Drain w1').boundingBox();
    assert.ok(width >= 44 && height >= 44 && await fitsScreen(page));
    await cluster.hyps('chaos', 'heal');
    await page.locator('.photo').getByText(/^star/).waitFor();
  });

  test('returns after `hyps chaos kill broker`', async () => {
    await cluster.hyps('chaos', 'kill', 'broker', '--no-jobs', '--watch', '1');
    await page.getByText('The broker stopped').waitFor();
    assert.deepEqual(page.faults, []);
  });
});

describe('The dashboard of three workers', () => {
  const cluster = new Cluster();
  let page;

  before(async () => {
    await cluster.up(3);
    const bare = join(cluster.folder, 'bare.onnx');  // It lacks the file that states its preprocessing.
    copyFileSync(model('shapes.onnx'), bare);
    await cluster.hyps('deploy', bare, '--replicas', '2');
    page = await open(cluster.gatewayUrl);
  });
  after(() => cluster.stop());

  test('drains a worker only while a quorum remains', async () => {
    await submit(await openPanel(page, 'Drain w1'), 'Drain', /holds nothing/);
    await page.keyboard.press('Escape');
    await button(page, 'Resume w1').waitFor();
    const panel = await openPanel(page, 'Drain w2');
    await panel.getByText('No other worker can take its partitions').waitFor();
    await page.keyboard.press('Escape');
  });

  test('names its own field in the error of a job', async () => {
    await page.locator('.photo input').setInputFiles(STAR);
    await page.locator('.photo').getByText('with “Preprocessing”').waitFor();
  });
});
