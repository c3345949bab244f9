// Runs a model of one input and one output for onnxruntime_bench.cpp, whenever a line comes in: the
// milliseconds that the last of some runs took go out. Arguments: model, its input's shape (1x3x224x224), a file of its
// floats, a file for the output's, threads, and whose time is meant: `clock`, or `cpu` for this process's.
const fs = require('fs');
const readline = require('readline');
const ort = require('onnxruntime-node');

const runsBefore = 2;

function now(clock) {
  const {user, system} = process.cpuUsage();
  return clock === 'cpu' ? (user + system) / 1000 : performance.now();
}

async function main(model, shape, input, output, threads, clock) {
  const session = await ort.InferenceSession.create(model, {
    intraOpNumThreads: Number(threads),
    interOpNumThreads: 1,
    logSeverityLevel: 3,
  });
  const bytes = fs.readFileSync(input);
  const floats = new Float32Array(bytes.buffer, bytes.byteOffset, bytes.length / 4);
  const given = {[session.inputNames[0]]: new ort.Tensor('float32', floats, shape.split('x').map(Number))};
  const run = async () => (await session.run(given))[session.outputNames[0]].data;
  const {buffer, byteOffset, byteLength} = await run();
  fs.writeFileSync(output, Buffer.from(buffer, byteOffset, byteLength));
  for await (const line of readline.createInterface({input: process.stdin})) {
    for (let i = 0; i < runsBefore; ++i) await run();
    const begin = now(clock);
    await run();
    console.log(now(clock) - begin);
  }
}

main(...process.argv.slice(2));
